/**
 * The Java client of MemDB. {@link memdb.client.MemDb#connect} is where a program begins.
 *
 * <p>Every failure is a {@link memdb.client.MemDbException}, whose outcome says what became of the operation. Text is
 * stored as UTF-8. No argument may be null, unless its method says what null means.
 */
package memdb.client;
