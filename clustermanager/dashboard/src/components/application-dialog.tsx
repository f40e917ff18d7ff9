import { parseBytes } from '@memdb/protocol/parts/sizes.js';
import { useState } from 'preact/hooks';
import { call } from '../api.js';
import { harmOf } from '../application-harm.js';
import type { Application, Connections, Databases, QueueList } from '../documents.js';
import { showBytes, showNumberOf } from '../format.js';
import { useRepeatablePost } from '../repeatable-call.js';
import { useReport } from '../report.js';
import { type Quantity, readAmount, readInteger } from '../typed-numbers.js';
import { type Amount, AmountField } from './amount-field.js';
import { OldConnections } from './application-access.js';
import { ConfirmDialog, whyNotKnown } from './confirm-dialog.js';
import { Problem } from './problem.js';
import { TextInput } from './text-input.js';

const MIB = 2 ** 20;
const SIZE: Quantity = { units: { MiB: MIB, GiB: 2 ** 30 }, parse: parseBytes, example: '512MiB or 1.5' };
const POLICIES = ['noeviction', 'volatile-lru', 'allkeys-lru'];
const REFRESH_MS = 1000;

export interface ApplicationDialogProps<Subject = Application> {
  /** As it is now, not as it was when the dialog opened. */
  readonly application: Subject;
  /** Gets the name of the application if the action has given it new URLs. */
  readonly onDone: (withNewUrls?: string) => void;
  readonly onClose: () => void;
}

/** Creates an application, or changes one. A field that is left empty is not sent. */
export function SettingsDialog({ application, onDone, onClose }: ApplicationDialogProps<Application | undefined>) {
  const [typedName, setName] = useState('');
  const [amount, setAmount] = useState<Amount>({ typed: '', unit: MIB });
  const [typedCount, setCount] = useState(application ? '' : '16');
  const [eviction, setEviction] = useState(application ? '' : 'noeviction');
  const name = typedName.trim();
  const [memory, count] = [readAmount(amount.typed, amount.unit, SIZE), readInteger(typedCount)];
  const settings = {
    memory: memory.value,
    eviction: eviction || undefined,
    databases: count.value === undefined ? undefined : Number(count.value),
  };
  const report = useReport<Databases>('/databases', REFRESH_MS);
  const own = report.answer?.databases.filter((one) => one.application === application?.name);
  const harm = application && own && harmOf(application, own, settings.memory, settings.eviction);
  const whyIncomplete = (): string | undefined => {
    if (application === undefined)
      return name === '' ? 'Give it a name.' : memory.value === undefined ? 'Say how much it may store.' : undefined;
    if (Object.values(settings).every((value) => value === undefined)) return 'Fill in what you want to change.';
    return whyNotKnown(report) ?? (harm === undefined ? undefined : whyUnconfirmed(name, application));
  };
  const send = async (): Promise<string> => {
    if (application) await call('PATCH', `/applications/${application.name}`, settings);
    else await call('POST', '/applications', { ...settings, name });
    return application ? `Changed ${application.name}.` : `Created ${name}.`;
  };
  return (
    <ConfirmDialog
      title={application ? `Change ${application.name}` : 'Create an application'}
      label={application ? `Change ${application.name}` : `Create ${name}`}
      action={application ? 'Change' : 'Create'}
      tone={harm === undefined ? 'primary' : 'danger'}
      whyNot={
        (memory.problem && `Memory: ${memory.problem}`) ??
        (count.problem && `Databases: ${count.problem}`) ??
        whyIncomplete()
      }
      onConfirm={send}
      onDone={() => onDone(application ? undefined : name)}
      onClose={onClose}
    >
      <p>
        {application
          ? `It uses ${showBytes(application.usedBytes)} of ${showBytes(application.limitBytes)}. What you leave empty stays as it is.`
          : 'It gets an access key, the names that begin with its own, and a Redis store.'}
      </p>
      {application ? (
        <Problem text={report.problem} />
      ) : (
        <TextInput label="Name" placeholder="shop" value={typedName} onInput={setName} />
      )}
      <AmountField label="Memory" quantity={SIZE} amount={amount} onChange={setAmount} />
      {memory.value === undefined ? null : <p class="hint">Its limit will be {showBytes(memory.value)}.</p>}
      <TextInput
        label="Databases"
        placeholder={`${application?.databases ?? '1 to 16'}`}
        value={typedCount}
        onInput={setCount}
      />
      {application && settings.databases !== undefined ? (
        <p class="hint">Another number of databases makes its Redis clients connect again. Only empty ones can go.</p>
      ) : null}
      <label class="field">
        Eviction
        <select value={eviction} onChange={(event) => setEviction(event.currentTarget.value)}>
          {application && <option value="">as it is: {application.eviction}</option>}
          {POLICIES.map((policy) => (
            <option key={policy}>{policy}</option>
          ))}
        </select>
      </label>
      {application && harm !== undefined ? (
        <>
          <p class="critical" role="alert">
            {harm}
          </p>
          <TextInput label={`Type ${application.name} to confirm`} value={typedName} onInput={setName} />
        </>
      ) : null}
    </ConfirmDialog>
  );
}

function whyUnconfirmed(typed: string, { name }: Application): string | undefined {
  return typed.trim() === name ? undefined : 'The name is not typed yet.';
}

export function RemoveDialog({ application, onDone, onClose }: ApplicationDialogProps) {
  const { name, usedBytes } = application;
  const [typed, setTyped] = useState('');
  const connections = useReport<Connections>(`/connections?application=${name}`, REFRESH_MS).answer?.connections;
  const inRedis = useReport<Databases>('/databases', REFRESH_MS)
    .answer?.databases.filter((one) => one.application === name)
    .reduce((sum, { keys }) => sum + keys, 0);
  const jobs = useReport<QueueList>(`/queues?application=${name}`, REFRESH_MS).answer?.queues.reduce(
    (sum, { waiting, running, failed, held }) => sum + waiting + running + failed + held,
    0,
  );
  const remove = async (): Promise<string> => {
    await call('DELETE', `/applications/${name}`);
    return `The secrets of ${name} have ended, and the nodes delete its data.`;
  };
  return (
    <ConfirmDialog
      title={`Remove ${name}`}
      action="Remove"
      whyNot={whyUnconfirmed(typed, application)}
      onConfirm={remove}
      onDone={() => onDone()}
      onClose={onClose}
    >
      <p class="critical" role="status">
        All its data is deleted for good: {showBytes(usedBytes)}
        {inRedis ? `, with ${showNumberOf(inRedis, 'key')} in its Redis store` : ''}.
        {jobs ? ` That includes ${showNumberOf(jobs, 'job')}.` : ''}
        {connections?.length ? ` It loses ${showNumberOf(connections.length, 'open connection')}.` : ''}
      </p>
      <TextInput label={`Type ${name} to confirm`} value={typed} onInput={setTyped} />
    </ConfirmDialog>
  );
}

export function RotateDialog({ application: { name }, onDone, onClose }: ApplicationDialogProps) {
  const post = useRepeatablePost();
  return (
    <ConfirmDialog
      title={`Rotate ${name}`}
      action="Rotate"
      tone="primary"
      onConfirm={() => post(`/applications/${name}/rotate`).then(() => `${name} has a second secret.`)}
      onDone={() => onDone(name)}
      onClose={onClose}
    >
      <p>It gets a second secret. Both work until you finish rotating.</p>
    </ConfirmDialog>
  );
}

export function FinishRotationDialog({ application, onDone, onClose }: ApplicationDialogProps) {
  const { name } = application;
  const report = useReport<Connections>(`/connections?application=${name}`, REFRESH_MS);
  return (
    <ConfirmDialog
      title={`Finish rotating ${name}`}
      action="Finish rotating"
      // A leaked secret must end even if the nodes do not list its connections.
      whyNot={report.isLoading ? whyNotKnown(report) : undefined}
      onConfirm={() =>
        call('POST', `/applications/${name}/rotate/finish`).then(() => `The earlier secret of ${name} has ended.`)
      }
      onDone={() => onDone()}
      onClose={onClose}
    >
      <p>The earlier secret ends. Programs that still use it lose their connections.</p>
      <p>The newer secret stays valid. If that one has leaked, rotate again afterwards.</p>
      <OldConnections application={application} report={report} />
    </ConfirmDialog>
  );
}
