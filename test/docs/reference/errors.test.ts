import { ErrorCode } from '@memdb/protocol';
import test from 'ava';
import { files, read } from '../repository-files.js';
import { OF_MANAGERS } from './errors.js';

test('the page of errors has each code with which the manager itself refuses a request', (t) => {
  const sources = files.filter((path) => path.startsWith('clustermanager/src/')).map(read);
  const codes = sources.flatMap((text) => [...text.matchAll(/new ApiError\(\s*\d+,\s*'([a-z-]+)'/g)]);
  t.true(codes.length > 10);
  t.deepEqual(
    codes.map(([, code]) => code).filter((code) => !(code in ErrorCode || code in OF_MANAGERS)),
    [],
  );
});
