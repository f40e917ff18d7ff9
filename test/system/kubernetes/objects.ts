import { parseAllDocuments } from 'yaml';
import type { Document } from '../e2e/manager-api.js';

/** The Kubernetes objects in a manifest. */
export function objectsIn(manifest: string): Document[] {
  return parseAllDocuments(manifest).flatMap((document) => {
    if (document.errors.length > 0) throw document.errors[0];
    return document.toJS() ?? [];
  });
}

/** The environment of a container, as a kubelet resolves it: fields of the pod, and `$(NAME)` of earlier variables. */
export function environmentOf(pod: Document, container: Document): Record<string, string> {
  const environment: Record<string, string> = {};
  for (const { name, value, valueFrom } of container.env ?? []) {
    environment[name] =
      valueFrom === undefined
        ? value.replaceAll(/\$\$|\$\((\w+)\)/g, (whole: string, other?: string) =>
            other === undefined ? '$' : (environment[other] ?? whole),
          )
        : fieldOf(pod, valueFrom.fieldRef.fieldPath);
  }
  return environment;
}

function fieldOf(pod: Document, path: string): string {
  const label = /^metadata\.labels\['(.*)'\]$/.exec(path)?.[1];
  if (label !== undefined) return pod.metadata.labels?.[label] ?? '';
  return path.split('.').reduce((part, name) => part[name], pod);
}
