import { demandsTls } from '../../src/model/tls-mark.js';
import { staged } from '../client/support/staged.js';

staged('the id of a new cluster says that its manager needs TLS', { nodes: 3 }, async (t, { db }) => {
  t.true(demandsTls(db.topology?.clusterId ?? ''));
});
