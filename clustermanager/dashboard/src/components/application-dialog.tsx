import { useState } from 'preact/hooks';
import { call } from '../api.js';
import type { ApplicationAccess, Applications } from '../documents.js';
import { ConfirmDialog } from './confirm-dialog.js';

const ACTIONS = {
  Create: ['POST', '', 'It gets an access key, the names that begin with its own, and a Redis.'],
  Show: ['GET', '', 'Its URLs contain its secret.'],
  Change: ['PATCH', '', 'Another number of databases makes its Redis clients connect again. Only empty ones can go.'],
  Rotate: ['POST', '/rotate', 'It gets a second secret. Both work until you finish rotating.'],
  'Finish rotating': ['POST', '/rotate/finish', 'Programs that still use the earlier secret lose their connections.'],
  Remove: ['DELETE', '', 'Its connections are closed, and all its data is deleted for good.'],
} as const;

export interface Wish {
  readonly verb: keyof typeof ACTIONS;
  readonly application: Applications['applications'][number] | undefined;
}

interface ApplicationDialogProps extends Wish {
  readonly onDone: (answer: Partial<ApplicationAccess>) => void;
  readonly onClose: () => void;
}

export function ApplicationDialog({ verb, application, onDone, onClose }: ApplicationDialogProps) {
  const [method, suffix, text] = ACTIONS[verb];
  const [fields, setFields] = useState({
    name: '',
    memory: '',
    databases: application ? '' : '16',
    eviction: `${application?.eviction ?? 'noeviction'}`,
  });
  const { name, memory, databases, eviction } = fields;
  const hasSettings = verb === 'Create' || verb === 'Change';
  const act = async (): Promise<void> => {
    const path = application === undefined ? '/applications' : `/applications/${application.name}${suffix}`;
    const body =
      application === undefined
        ? { name: name.trim(), memory, eviction, databases: Number(databases) }
        : { memory: memory || undefined, eviction, databases: databases.trim() ? Number(databases) : undefined };
    onDone(await call(method, path, hasSettings ? body : undefined));
  };
  const input = (label: string, field: keyof typeof fields, placeholder: string) => (
    <label>
      {label}
      <input
        value={fields[field]}
        placeholder={placeholder}
        onInput={(event) => setFields({ ...fields, [field]: event.currentTarget.value })}
      />
    </label>
  );
  const tone = verb === 'Remove' || verb === 'Finish rotating' ? 'danger' : 'primary';
  return (
    <ConfirmDialog
      title={`${verb} ${application?.name ?? 'an application'}`}
      action={verb}
      tone={tone}
      onConfirm={act}
      onClose={onClose}
    >
      <p>{text}</p>
      {hasSettings ? (
        <div class="application-fields">
          {application ? null : input('Name', 'name', 'shop')}
          {input('Memory', 'memory', application ? 'as it is' : '512MiB')}
          {input('Databases', 'databases', application ? 'as it is' : '1 to 16')}
          <label>
            Eviction
            <select
              value={eviction}
              onChange={(event) => setFields({ ...fields, eviction: event.currentTarget.value })}
            >
              {['noeviction', 'volatile-lru', 'allkeys-lru'].map((policy) => (
                <option key={policy}>{policy}</option>
              ))}
            </select>
          </label>
        </div>
      ) : null}
    </ConfirmDialog>
  );
}
