namespace Ccr.Brokers.Tests.Contract;

[Collection(nameof(SharedBroker))]
[Trait("Category", "Long")]
public sealed class RabbitMqDeliveryTests(SharedBroker shared) : DeliveryContract(shared);

[Collection(nameof(SharedBroker))]
[Trait("Category", "Long")]
public sealed class RabbitMqFaultTests(SharedBroker shared) : FaultContract(shared);

[Collection(nameof(SharedBroker))]
[Trait("Category", "Long")]
public sealed class RabbitMqHostedTests(SharedBroker shared) : HostedContract(shared);
