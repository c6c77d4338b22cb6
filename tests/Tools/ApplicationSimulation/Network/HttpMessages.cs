using Microsoft.AspNetCore.Http;

namespace Ccr.ApplicationSimulation.Network;

/// <summary>A whole request. It is the only message from the client, which opens a connection for each.</summary>
internal sealed record WebRequest(string Method, string Path, IHeaderDictionary Headers, byte[] Body)
{
    public override string ToString() => $"{Method} {Path} {Headers["ccr-attempt"]}";
}

/// <summary>The first message of a response.</summary>
internal sealed record ResponseHead(int Status, IHeaderDictionary Headers)
{
    public override string ToString() => $"status {Status} {Headers["ccr-response"]}";
}

/// <summary>A chunk of a response's body. An empty chunk ends the response.</summary>
internal sealed record Chunk(byte[] Bytes)
{
    public static Chunk Last { get; } = new([]);

    public override string ToString() => $"chunk of {Bytes.Length} bytes";
}
