using Ccr.Messaging;
using RabbitMQ.Client;

namespace Ccr.Runtime.Tests;

/// <summary>A quorum queue with one consuming channel. It has a delivery limit and a frame size.</summary>
/// <param name="prefetch">The prefetch of each subscription.</param>
/// <param name="travel">Runs an action after the time that a delivery takes.</param>
/// <param name="delivered">Gets the deliveries in their order.</param>
internal sealed class SimulatedQueue(int prefetch, Action<Action> travel, Action<SimulatedQueue.Delivery> delivered)
{
    private const int FrameMax = 400;

    private readonly List<Stored> _ready = [];
    private readonly List<Delivery> _unacknowledged = [];
    private readonly Queue<Delivery> _travelling = [];
    private int _subscription;

    public int DeliveryLimit { get; set; } = 20;

    public bool IsSubscribed { get; private set; }

    /// <summary>The number of the open channel, or of the next one.</summary>
    public int Channel { get; private set; }

    /// <summary>How often messages have gone back to the queue.</summary>
    public int Returns { get; private set; }

    public bool IsEmpty => _ready.Count + _unacknowledged.Count == 0;

    /// <summary>Shortens a copy as the consumer does. The broker would close the connection for a larger one.</summary>
    public static BasicProperties Fitted(BasicProperties copy)
    {
        CopyHeaders.Fit(copy, FrameMax);
        Assert.InRange(CopyHeaders.BytesOf(copy), 0, FrameMax);
        Assert.Contains("own", copy.Headers!);
        return copy;
    }

    /// <summary>Publishes a message whose properties leave some bytes of their frame free.</summary>
    public void Publish(string id, int freeBytes)
    {
        BasicProperties properties = new() { MessageId = id, Headers = new Dictionary<string, object?>() };
        properties.Headers["own"] = "";
        properties.Headers["own"] = new string('x', FrameMax - (int)CopyHeaders.BytesOf(properties) - freeBytes);
        Publish(properties);
    }

    public void Publish(BasicProperties properties)
    {
        _ready.Add(new(properties));
        Deliver();
    }

    /// <summary>Replaces the subscription, if there is one.</summary>
    public void Subscribe()
    {
        while (_travelling.TryDequeue(out Delivery? earlier)) // the broker's response follows them
        {
            delivered(earlier);
        }

        (IsSubscribed, _subscription) = (true, _subscription + 1);
        Deliver();
    }

    public void Unsubscribe() => Return([.. _travelling]);

    public void CloseChannel()
    {
        Return([.. _unacknowledged]);
        Channel++;
    }

    public void Acknowledge(Delivery message)
    {
        if (message.Channel == Channel)
        {
            Assert.True(_unacknowledged.Remove(message));
            Deliver();
        }
    }

    private void Return(Delivery[] messages)
    {
        IsSubscribed = false;
        Returns += messages.Length > 0 ? 1 : 0;
        _travelling.Clear();
        _unacknowledged.RemoveAll(messages.Contains);
        _ready.InsertRange(0, [.. messages.Select(one => one.Stored).Where(one => ++one.Returns <= DeliveryLimit)]);
    }

    private void Deliver()
    {
        while (IsSubscribed && _ready is [Stored first, ..]
            && _unacknowledged.Count(one => one.Subscription == _subscription) < prefetch)
        {
            Dictionary<string, object?> headers = new(first.Properties.Headers!)
            {
                ["x-delivery-count"] = first.Returns,
            };
            MessageCopies copies =
                new(new BasicProperties(first.Properties) { Headers = headers }, "", "orders", first.Returns > 0);
            Delivery delivery = new(first, copies, Channel, _subscription)
            {
                IsRedelivered = copies.IsRedelivered || CopyHeaders.IsFull(first.Properties, FrameMax),
                NeedsCopy = copies.NeedsCopy,
            };
            _ready.RemoveAt(0);
            _unacknowledged.Add(delivery);
            _travelling.Enqueue(delivery);
            travel(Arrive);
        }
    }

    private void Arrive()
    {
        if (_travelling.TryDequeue(out Delivery? first))
        {
            delivered(first);
        }
    }

    internal sealed class Stored(BasicProperties properties)
    {
        public BasicProperties Properties => properties;

        public int Returns { get; set; }
    }

    internal sealed class Delivery(Stored stored, MessageCopies copies, int channel, int subscription)
        : HeldMessage(stored.Properties.MessageId!)
    {
        public Stored Stored => stored;

        public MessageCopies Copies => copies;

        public int Channel => channel;

        public int Subscription => subscription;
    }
}
