package memdb.client;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;

/**
 * The part of a topology that a client needs (protocol/PROTOCOL.md#topology). {@code addresses} has one entry for each
 * node, and {@code owners} has the preference lists of all partitions, as indexes into it.
 */
record Placement(Topology topology, List<Address> addresses, int hashSeed, int[] owners, int format) {
  private static final int CHANGE_WEIGH = 4;
  private static final int CHANGE_MOVE = 5;
  static final Request<Placement> REQUEST =
      new Request<>(Wire.TOPOLOGY, Request.Kind.OWN, new byte[0], null, frame -> read(frame.body()));

  /** Refuses an inconsistent topology. Of the fields after the replicas, it needs only the cluster format. */
  private static Placement read(BodyReader body) {
    long epoch = body.u32();
    UUID clusterId = body.uuid();
    int hashSeed = (int) body.u32();
    long partitions = body.u32();
    int replicas = body.u8();
    body.skip(1); // Clients route by the current replicas, even during a reconfiguration.
    int count = body.u16();
    boolean fits = Long.bitCount(partitions) == 1 && partitions <= Wire.PARTITIONS_MAX;
    if (epoch == 0 || !fits || replicas == 0 || replicas > Math.min(count, Wire.REPLICAS_MAX)) {
      throw new MalformedException("a topology of epoch " + epoch + " with " + partitions + " partitions, " + replicas
          + " replicas and " + count + " nodes");
    }
    List<Topology.Member> members = new ArrayList<>();
    Map<Integer, Integer> places = new HashMap<>();
    for (int place = 0; place < count; place++) {
      Topology.Member member = member(body);
      if (member.number() == 0 || places.put(member.number(), place) != null) {
        throw new MalformedException("a topology in which node " + member.number() + " is zero or named twice");
      }
      members.add(member);
    }
    Topology topology = new Topology(epoch, clusterId, (int) partitions, replicas, List.copyOf(members));
    List<Address> addresses = members.stream().map(Placement::address).toList();
    return new Placement(topology, addresses, hashSeed, owners(body, topology, places), format(body));
  }

  private static int format(BodyReader body) {
    body.skip(2); // The replication factor, and the next replicas.
    int changes = body.u16();
    int settings = body.u16();
    body.skip(14); // Counts of what follows the settings, and the epoch in which a reconfiguration began.
    for (int read = 0; read < changes; read++) {
      int kind = body.u8();
      body.skip(kind == CHANGE_WEIGH ? 5 : 3);
      for (int texts = kind == CHANGE_MOVE ? 2 : 0; texts > 0; texts--) body.skip(body.u16());
    }
    for (int read = 0; read < settings; read++) {
      String name = body.text(body.u16());
      String value = body.text(body.u16());
      if (name.equals("format") && value.matches("\\d{1,4}")) return Integer.parseInt(value);
    }
    return 1;
  }

  private static Topology.Member member(BodyReader body) {
    int number = body.u16();
    UUID id = body.uuid();
    body.skip(4); // Weight and standing are already reflected in the preference lists.
    String address = body.sentence(body.u16());
    body.skip(body.u16()); // The address of HTTP.
    return new Topology.Member(number, id, address, body.sentence(body.u16()), body.sentence(body.u16()));
  }

  private static Address address(Topology.Member member) {
    try {
      return Address.parse(member.address());
    } catch (MemDbException noAddress) {
      throw new MalformedException("a topology with the address " + member.address() + ", which cannot be dialed");
    }
  }

  private static int[] owners(BodyReader body, Topology topology, Map<Integer, Integer> places) {
    int[] owners = new int[topology.partitions() * topology.replicas()];
    for (int at = 0; at < owners.length; at++) {
      Integer place = places.get(body.u16());
      if (place == null) throw new MalformedException("a topology with an owner that is no node");
      for (int earlier = at - at % topology.replicas(); earlier < at; earlier++) {
        if (owners[earlier] == place) throw new MalformedException("a topology in which a node owns a partition twice");
      }
      owners[at] = place;
    }
    return owners;
  }
}
