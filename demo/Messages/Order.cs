namespace Ccr.Demo.Messages;

/// <summary>The message that a worker receives.</summary>
public sealed record Order(int Id)
{
    /// <summary>Its worker writes both databases and sends the reply, and then rolls back.</summary>
    public bool IsDeclined => Id % 25 == 0;

    public void ThrowIfDeclined()
    {
        if (IsDeclined)
        {
            throw new DeclinedException();
        }
    }
}

/// <summary>The message that a worker sends.</summary>
public sealed record Reply(int Id);

/// <summary>Rolls the transaction of a declined order back.</summary>
public sealed class DeclinedException() : Exception("The order is declined.");
