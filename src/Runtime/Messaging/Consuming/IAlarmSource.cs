namespace Ccr.Runtime.Messaging.Consuming;

/// <summary>A session whose broker can block publishers while it still delivers, as RabbitMQ does.</summary>
internal interface IAlarmSource
{
    /// <summary>Gets each alarm that blocks the copies of messages, and null at its end.</summary>
    event Action<string?>? Alarmed;
}
