export type {
  CallerLog,
  CommandReply,
  CommandRunner,
  CommandWords,
  LogFields,
  ManagerAccess,
  ManagerOptions,
  ManagerTelemetry,
  ReplyBound,
  SharedKey,
} from './options.js';
export { type Manager, startManager } from './start-manager.js';
