import test from 'ava';
import { Question, Questions, type QuestionsOptions } from '../../src/replicas/questions.js';

class Table extends Questions<Question> {
  protected override lose(): void {}
}

test('an id finds the question that was begun last with it, however many are and however long one waits', (t) => {
  const table = new Table({} as QuestionsOptions);
  const questions = Array.from({ length: 200 }, () => new Question());
  const seen = new Set<number>();
  for (let round = 0; round < 50; round++) {
    // The first half is begun once, and not answered.
    for (const question of round === 0 ? questions : questions.slice(100)) {
      const earlier = question.id;
      table.begin(question);
      t.false(seen.has(question.id));
      seen.add(question.id);
      if (earlier !== 0) t.is(table.find(earlier), undefined);
    }
    for (const question of questions) t.is(table.find(question.id), question);
  }
  t.is(table.asking, 200);
  const [{ id }] = questions;
  table.forget(questions[0]);
  table.forget(questions[0]);
  t.is(table.asking, 199);
  t.is(table.find(id), undefined);
  t.is(table.find(0), undefined);
});
