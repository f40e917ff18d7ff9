import { decodeKeyChange, decodeLockLine, encodeLineEdits, LINE_CHANGE_HEAD, type LockEdit } from '@memdb/protocol';
import test from 'ava';
import { Change } from '../../src/model/change.js';
import { editLine, editLoneTicket, listHolders } from '../../src/model/edit-line.js';
import { Span } from '../../src/model/span.js';

const spanOf = (text: string): Span => new Span().pointToWholeArray(Buffer.from(text));
const shown = (line: Span | string | undefined): string | undefined =>
  line instanceof Span ? Buffer.from(line.subarray()).toString() : line;
const edit = (verb: LockEdit['verb'], name: string, value?: string): LockEdit => ({
  verb,
  ticket: { holder: name.repeat(21), nonce: 'n'.repeat(14), leaseMs: 100, at: 1_800_000_000_000, tag: 7, value },
});

test('the first ticket of a free lock comes and goes unparsed, as it would if it were parsed', (t) => {
  for (const value of [undefined, 'a "quoted"\nvalue']) {
    const [join, leave, other] = [edit('join', 'a', value), edit('leave', 'a', value), edit('leave', 'b')].map((one) =>
      spanOf(encodeLineEdits([one])),
    );
    const held = `${shown(editLoneTicket(undefined, join))}`;
    t.is(held, shown(editLine(undefined, join, 0)) as string);
    t.deepEqual([shown(editLoneTicket(spanOf(held), leave)), shown(editLine(spanOf(held), leave, 0))], ['', '']);
    for (const edits of [join, other]) t.is(editLoneTicket(spanOf(held), edits), undefined);
  }
  t.is(editLoneTicket(undefined, spanOf(encodeLineEdits([edit('join', 'a'), edit('join', 'b')]))), undefined);
});

test('an inserted ticket takes the place of its arrival, but passes neither the first nor the one that it names', (t) => {
  let line: Span | undefined;
  for (const [at, name] of [...'abc'].entries())
    line = editLine(line, spanOf(encodeLineEdits([edit('join', name)])), 1000 * (at + 1)) as Span;
  const after = (waitedMs: number, behind?: string, name = 'x'): string => {
    const edits = encodeLineEdits([{ ...edit('insert', name), waitedMs, behind: behind?.repeat(21) }]);
    const result = editLine(line, spanOf(edits), 4000);
    return result instanceof Span ? `${decodeLockLine(result.subarray())?.map(({ holder }) => holder[0])}` : result;
  };
  t.deepEqual(
    [after(0), after(1500), after(3500), after(9000), after(3500, 'b'), after(0, 'b'), after(0, 'a', 'b'), after(-1)],
    ['a,b,c,x', 'a,b,x,c', 'a,x,b,c', 'a,x,b,c', 'a,b,x,c', 'a,b,c,x', 'unmet', 'bad-edit'],
  );
});

test('malformed edits of a lock are refused, and so is one with a condition or an expiry', (t) => {
  const join = encodeLineEdits([edit('join', 'a')]);
  for (const text of ['', '0', '0null', '0{}', '3{"holder":1}', `9${join.slice(1)}`, `${join}\n`]) {
    t.is(editLoneTicket(undefined, spanOf(text)), undefined, text);
    t.is(editLine(undefined, spanOf(text), 0), 'bad-edit', text);
  }
  t.is(editLine(spanOf('data'), spanOf(join), 0), 'wrong-type');
  t.like(decodeKeyChange(Buffer.from(LINE_CHANGE_HEAD + join)), { effect: { kind: 'line' } });
  for (const head of ['\x01\x05\x01\x02', '\x00\x05\x00\x02', '\x00\x05\x01\x01']) {
    const { bytes, view, length } = spanOf(head + join);
    t.throws(() => new Change().read(bytes, view, 0, length), { message: /an edit of a lock/ });
  }
});

test('the holders of edits are listed, whatever their values say', (t) => {
  const edits = [edit('take', 'a', `"holder":"${'x'.repeat(30)}`), edit('leave', 'b'), edit('evict', 'c')];
  const listed: string[] = [];
  listHolders(spanOf(encodeLineEdits(edits)), { onEdit: (verb, holder) => listed.push(`${verb} ${holder}`) }, 0);
  t.deepEqual(
    listed,
    edits.map(({ verb, ticket }) => `${verb} ${ticket.holder}`),
  );
});
