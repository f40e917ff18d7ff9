package memdb.client;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.Collectors;

/** Fake nodes that are all replicas of every partition. The first partition prefers node 1, the next node 2. */
final class FakeCluster {
  /** The halves of the cluster's id. Both are 0 until it is bootstrapped. */
  volatile long id;
  volatile long founding;
  volatile boolean hasDisks = true;
  final List<FakeNode> nodes = new CopyOnWriteArrayList<>();
  final BlockingQueue<FakeNode.Asked> requests = new LinkedBlockingQueue<>();
  volatile int partitions = 1;
  /** With it, all partitions prefer node 1. */
  volatile boolean hasOneOrder;
  volatile int format = Wire.FORMAT_HIGHEST;
  volatile long epoch = 1;
  volatile long counter = 1000;

  FakeCluster(long id, int count) {
    this.id = id;
    for (int number = 1; number <= count; number++) nodes.add(new FakeNode(this, number));
  }

  static String url(List<FakeNode> seeds) {
    String hosts = seeds.stream().map(FakeNode::address).collect(Collectors.joining(","));
    return "memdb://app:" + HexFormat.of().formatHex(FakeNode.SECRET) + "@" + hosts;
  }

  /** From now on, the nodes refuse the secret in {@link #url}. */
  void replaceSecret() {
    for (FakeNode node : nodes) node.secret = "another secret of 32 characters.".getBytes(US_ASCII);
  }

  void stop() {
    nodes.forEach(FakeNode::stop);
  }

  byte[] topology() {
    List<FakeNode> members = List.copyOf(nodes);
    List<byte[]> addresses = members.stream()
        .map(node -> Objects.requireNonNullElse(node.advertised, node.address()).getBytes(US_ASCII)).toList();
    int zoneBytes = members.stream().mapToInt(node -> node.zone.length()).sum();
    int nodeBytes = addresses.stream().mapToInt(address -> 30 + address.length + 2 * partitions).sum();
    byte[] digits = Integer.toString(format).getBytes(US_ASCII);
    BodyWriter body = new BodyWriter(32 + 30 + digits.length + zoneBytes + nodeBytes)
        .u32(epoch).u64(id).u64(founding).zeros(4).u32(partitions).u16(members.size()).u16(members.size());
    for (int at = 0; at < members.size(); at++) {
      body.u16(members.get(at).number).zeros(20).u16(addresses.get(at).length).bytes(addresses.get(at)).zeros(2);
      body.u16(members.get(at).zone.length()).bytes(members.get(at).zone.getBytes(US_ASCII)).zeros(2);
    }
    for (int partition = 0; partition < partitions; partition++) {
      int first = hasOneOrder ? 0 : partition;
      for (int at = 0; at < members.size(); at++) body.u16(members.get((first + at) % members.size()).number);
    }
    body.u16(members.size()).u16(0).u16(1).zeros(14).u16(6).bytes("format".getBytes(US_ASCII));
    return body.u16(digits.length).bytes(digits).finish();
  }
}
