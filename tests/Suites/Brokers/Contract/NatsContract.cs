using Ccr.Brokers.Tests.JetStream;

namespace Ccr.Brokers.Tests.Contract;

[Collection(nameof(SharedNats))]
[Trait("Category", "Long")]
[Needs(NatsBroker.Program)]
public sealed class NatsDeliveryTests(SharedNats shared) : DeliveryContract(shared);

[Collection(nameof(SharedNats))]
[Trait("Category", "Long")]
[Needs(NatsBroker.Program)]
public sealed class NatsFaultTests(SharedNats shared) : FaultContract(shared);

[Collection(nameof(SharedNats))]
[Trait("Category", "Long")]
[Needs(NatsBroker.Program)]
public sealed class NatsHostedTests(SharedNats shared) : HostedContract(shared);
