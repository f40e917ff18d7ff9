import test from 'ava';
import { loneNode } from '../../../support/lone-node.js';

test('XINFO STREAM FULL counts a second delivery, but none of a deleted entry', async (t) => {
  const ask = loneNode();
  await ask('XADD s 1 f v', 'XADD s 2 f w', 'XGROUP CREATE s g 0', 'XREADGROUP GROUP g ann STREAMS s >', 'XDEL s 2');
  t.is(await ask('XREADGROUP GROUP g ann STREAMS s 0'), 's,1-0,f,v,2-0,');
  const [ofGroup, ofConsumer] = (await ask('XINFO STREAM s FULL')).replace(/\d{12,}/g, 'TIME').split(',consumers,');
  t.regex(ofGroup, /name,g,last-delivered-id,2-0,.*,pel-count,2,pending,1-0,ann,TIME,2,2-0,ann,TIME,1$/);
  t.is(ofConsumer, 'name,ann,seen-time,TIME,active-time,TIME,pel-count,2,pending,1-0,TIME,2,2-0,TIME,1');
});
