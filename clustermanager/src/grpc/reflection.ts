import { createRegistry, type DescFile, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import { FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt';
import { Code, type ServiceImpl } from '@connectrpc/connect';
import { file_grpc_health_v1_health } from './generated/grpc/health/v1/health_pb.js';
import {
  file_grpc_reflection_v1_reflection,
  type ServerReflection,
  type ServerReflectionRequest,
  type ServerReflectionResponseSchema,
} from './generated/grpc/reflection/v1/reflection_pb.js';
import { file_memdb } from './generated/memdb_pb.js';

type Answer = NonNullable<MessageInitShape<typeof ServerReflectionResponseSchema>['messageResponse']>;

const rootProtoFiles: readonly DescFile[] = [
  file_memdb,
  file_grpc_health_v1_health,
  file_grpc_reflection_v1_reflection,
];
const registry = createRegistry(...rootProtoFiles);
const services = rootProtoFiles.flatMap((file) => file.services.map(({ typeName }) => ({ name: typeName })));
const files: ReadonlyMap<string, DescFile> = new Map(
  rootProtoFiles.flatMap(withImports).map((file) => [file.proto.name, file] as const),
);

/** Describes the services and messages to tools such as grpcurl, so that they need no `.proto` file. */
export const reflectionService: ServiceImpl<typeof ServerReflection> = {
  async *serverReflectionInfo(requests) {
    for await (const request of requests) {
      yield { validHost: request.host, originalRequest: request, messageResponse: answerReflectionRequest(request) };
    }
  },
};

function answerReflectionRequest({ messageRequest: asked }: ServerReflectionRequest): Answer {
  switch (asked.case) {
    case 'listServices':
      return { case: 'listServicesResponse', value: { service: services } };
    case 'fileByFilename':
      return fileAnswer(files.get(asked.value), asked.value);
    case 'fileContainingSymbol':
      return fileAnswer(fileOf(asked.value), asked.value);
    case 'allExtensionNumbersOfType':
      return { case: 'allExtensionNumbersResponse', value: { baseTypeName: asked.value } };
    case 'fileContainingExtension':
      return fileAnswer(undefined, `an extension of ${asked.value.containingType}`);
    case undefined:
      return failure(Code.InvalidArgument, 'The request asks for nothing.');
  }
}

/** The file that defines a type, or a method, field or enum value of a type. */
function fileOf(symbol: string): DescFile | undefined {
  const type = registry.get(symbol) ?? registry.get(symbol.slice(0, Math.max(0, symbol.lastIndexOf('.'))));
  return type && ('file' in type ? type.file : undefined);
}

function fileAnswer(file: DescFile | undefined, name: string): Answer {
  if (file === undefined) return failure(Code.NotFound, `There is no ${name} here.`);
  const fileDescriptorProto = withImports(file).map(({ proto }) => toBinary(FileDescriptorProtoSchema, proto));
  return { case: 'fileDescriptorResponse', value: { fileDescriptorProto } };
}

function failure(errorCode: Code, errorMessage: string): Answer {
  return { case: 'errorResponse', value: { errorCode, errorMessage } };
}

function withImports(file: DescFile): readonly DescFile[] {
  return [file, ...file.dependencies.flatMap(withImports)];
}
