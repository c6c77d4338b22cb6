namespace Ccr.Http;

/// <summary>Keeps what a request is answered, and gives that again: HTTP and gRPC each have their own.</summary>
internal interface IAnswerRecorder
{
    /// <summary>The answer, when it is complete and short enough to be kept.</summary>
    IKeptAnswer? Kept { get; }

    /// <summary>What the request is apart from its number: the same number with another target is another.</summary>
    string Target { get; }

    /// <summary>True when that answer was provisional, and this attempt is to be executed.</summary>
    bool RunsAgainAfter(IKeptAnswer answer) => false;

    /// <summary>Lets the work answer.</summary>
    Task RecordAsync(Func<Task> work);

    /// <summary>Gives the answer that a recorder with the same target has kept.</summary>
    Task GiveAsync(IKeptAnswer answer, CancellationToken cancellation);
}

/// <summary>What a request was answered, for the case that it arrives once more.</summary>
internal interface IKeptAnswer
{
    /// <summary>About what it takes of the memory.</summary>
    int Octets { get; }
}
