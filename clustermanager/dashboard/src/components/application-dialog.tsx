import { useState } from 'preact/hooks';
import { call } from '../api.js';
import type { Application, ApplicationAccess, Connections, Databases } from '../documents.js';
import { showBytes, showNumberOf } from '../format.js';
import { useRepeatablePost } from '../repeatable-call.js';
import { useReport } from '../report.js';
import { type Amount, AmountField, totalOf } from './amount-field.js';
import { OldConnections } from './application-access.js';
import { ConfirmDialog } from './confirm-dialog.js';
import { Problem } from './problem.js';

const SIZE_UNITS = { MiB: 2 ** 20, GiB: 2 ** 30 };
const POLICIES = ['noeviction', 'volatile-lru', 'allkeys-lru'];
const REFRESH_MS = 1000;

export interface ApplicationDialogProps<Subject = Application> {
  /** As it is now, not as it was when the dialog opened. */
  readonly application: Subject;
  readonly onDone: (answer: Partial<ApplicationAccess>) => void;
  readonly onClose: () => void;
}

/** Creates an application, or changes one. A field that is left empty is not sent. */
export function SettingsDialog({ application, onDone, onClose }: ApplicationDialogProps<Application | undefined>) {
  const [name, setName] = useState('');
  const [memory, setMemory] = useState<Amount>({ typed: '', unit: SIZE_UNITS.MiB });
  const [databases, setDatabases] = useState(application ? '' : '16');
  const [eviction, setEviction] = useState(application ? '' : 'noeviction');
  const settings = {
    memory: totalOf(memory),
    eviction: eviction || undefined,
    databases: databases.trim() ? Number(databases) : undefined,
  };
  const harm = application && harmOf(application, settings.memory, settings.eviction);
  const isSound = (memory.typed === '' || settings.memory !== undefined) && /^\s*\d*\s*$/.test(databases);
  const isWhole = application
    ? Object.values(settings).some((value) => value !== undefined) && (harm === undefined || name === application.name)
    : name.trim() !== '' && settings.memory !== undefined;
  const send = (): Promise<Partial<ApplicationAccess>> =>
    application
      ? call('PATCH', `/applications/${application.name}`, settings)
      : call('POST', '/applications', { ...settings, name: name.trim() });
  return (
    <ConfirmDialog
      title={application ? `Change ${application.name}` : 'Create an application'}
      action={application ? 'Change' : 'Create'}
      tone={harm === undefined ? 'primary' : 'danger'}
      isReady={isSound && isWhole}
      onConfirm={() => send().then(onDone)}
      onClose={onClose}
    >
      <p>
        {application
          ? `It uses ${showBytes(application.usedBytes)} of ${showBytes(application.limitBytes)}. What you leave empty stays as it is.`
          : 'It gets an access key, the names that begin with its own, and a Redis store.'}
      </p>
      {application ? null : <TextInput label="Name" placeholder="shop" value={name} onInput={setName} />}
      <AmountField label="Memory" units={SIZE_UNITS} amount={memory} onChange={setMemory} />
      <TextInput
        label="Databases"
        placeholder={`${application?.databases ?? '1 to 16'}`}
        value={databases}
        onInput={setDatabases}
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
          <TextInput label={`Type ${application.name} to confirm`} value={name} onInput={setName} />
        </>
      ) : null}
    </ConfirmDialog>
  );
}

/** What a new limit or policy would at once do to the application's data or writes. */
function harmOf(application: Application, memory: number | undefined, policy: string | undefined): string | undefined {
  const { name, usedBytes, limitBytes, limitState } = application;
  const [limit, eviction] = [memory ?? limitBytes, policy ?? application.eviction];
  const isLowered = limit < limitBytes && limit < usedBytes;
  const isTight = limit < usedBytes || (limit <= limitBytes && limitState === 'reached');
  if (!isLowered && !(isTight && eviction !== application.eviction)) return undefined;
  const excess = usedBytes > limit ? `, which is ${showBytes(usedBytes - limit)} above` : ', and has reached';
  const figures = `${name} uses ${showBytes(usedBytes)}${excess} a limit of ${showBytes(limit)}.`;
  if (eviction === 'noeviction') return `${figures} It will refuse writes until that much is deleted.`;
  const keys = eviction === 'volatile-lru' ? 'Keys with an expiry' : 'Keys';
  return `${figures} ${keys} in its Redis store will be evicted for good. If that is not enough, it will refuse writes.`;
}

export function RemoveDialog({ application: { name, usedBytes }, onDone, onClose }: ApplicationDialogProps) {
  const [typed, setTyped] = useState('');
  const connections = useReport<Connections>(`/connections?application=${name}`, REFRESH_MS).answer?.connections;
  const inRedis = useReport<Databases>('/databases', REFRESH_MS)
    .answer?.databases.filter(({ application }) => application === name)
    .reduce((sum, { keys }) => sum + keys, 0);
  return (
    <ConfirmDialog
      title={`Remove ${name}`}
      action="Remove"
      isReady={typed === name}
      onConfirm={() => call<object>('DELETE', `/applications/${name}`).then(onDone)}
      onClose={onClose}
    >
      <p class="critical" role="status">
        All its data is deleted for good: {showBytes(usedBytes)}
        {inRedis ? `, with ${showNumberOf(inRedis, 'key')} in its Redis store` : ''}.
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
      onConfirm={() => post<object>(`/applications/${name}/rotate`).then(onDone)}
      onClose={onClose}
    >
      <p>It gets a second secret. Both work until you finish rotating.</p>
    </ConfirmDialog>
  );
}

export function FinishRotationDialog({ application: { name }, onDone, onClose }: ApplicationDialogProps) {
  const { answer, problem, isLoading } = useReport<ApplicationAccess>(`/applications/${name}`);
  return (
    <ConfirmDialog
      title={`Finish rotating ${name}`}
      action="Finish rotating"
      isReady={!isLoading}
      onConfirm={() => call<object>('POST', `/applications/${name}/rotate/finish`).then(onDone)}
      onClose={onClose}
    >
      <p>The earlier secret ends. Programs that still use it lose their connections.</p>
      <p>The newer secret stays valid. If that one has leaked, rotate again afterwards.</p>
      {answer && <OldConnections access={answer} />}
      <Problem text={problem} />
    </ConfirmDialog>
  );
}

interface TextInputProps {
  readonly label: string;
  readonly value: string;
  readonly placeholder?: string;
  readonly onInput: (value: string) => void;
}

function TextInput({ label, onInput, ...field }: TextInputProps) {
  return (
    <label class="field">
      {label}
      <input
        {...field}
        autocapitalize="none"
        spellcheck={false}
        onInput={(event) => onInput(event.currentTarget.value)}
      />
    </label>
  );
}
