using Grpc.Core;

namespace Ccr.Http.Tests;

/// <summary>All that a call was answered.</summary>
internal sealed record GrpcAnswer(string Words, Metadata Headers, Metadata Trailers);

/// <summary>Sends words to a <see cref="GrpcService"/> by any kind of call; a stream has a message for each.</summary>
internal static class GrpcCalls
{
    public static async Task<GrpcAnswer> CallAsync(
        this CallInvoker client, MethodType kind, string words = "a", CallOptions options = default)
    {
        Method<string, string> method = GrpcService.Method(kind);
        if (kind == MethodType.Unary)
        {
            using var call = client.AsyncUnaryCall(method, null, options, words);
            return new(await call, await call.ResponseHeadersAsync, call.GetTrailers());
        }

        if (kind == MethodType.ClientStreaming)
        {
            using var call = client.AsyncClientStreamingCall(method, null, options);
            await WriteAsync(call.RequestStream, words);
            return new(await call, await call.ResponseHeadersAsync, call.GetTrailers());
        }

        if (kind == MethodType.ServerStreaming)
        {
            using var call = client.AsyncServerStreamingCall(method, null, options, words);
            return new(await ReadAsync(call.ResponseStream), await call.ResponseHeadersAsync, call.GetTrailers());
        }

        using var both = client.AsyncDuplexStreamingCall(method, null, options);
        await WriteAsync(both.RequestStream, words);
        return new(await ReadAsync(both.ResponseStream), await both.ResponseHeadersAsync, both.GetTrailers());
    }

    private static async Task WriteAsync(IClientStreamWriter<string> to, string words)
    {
        foreach (string word in words.Split(' '))
        {
            await to.WriteAsync(word);
        }

        await to.CompleteAsync();
    }

    private static async Task<string> ReadAsync(IAsyncStreamReader<string> from)
    {
        List<string> words = [];
        while (await from.MoveNext())
        {
            words.Add(from.Current);
        }

        return string.Join(' ', words);
    }
}
