using System.Collections.Concurrent;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging;

namespace Ccr.Sidecar.Tests;

/// <summary>A collector on the loopback. It reads OTLP over HTTP, by the field numbers of trace.proto.</summary>
public sealed class Collector : IAsyncDisposable
{
    private readonly ConcurrentQueue<byte[]> _exports = [];
    private readonly WebApplication _server;

    public Collector()
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(["--urls=http://127.0.0.1:0"]);
        builder.Logging.ClearProviders();
        _server = builder.Build();
        _server.MapPost("/v1/traces", async http =>
        {
            using MemoryStream body = new();
            await http.Request.Body.CopyToAsync(body);
            _exports.Enqueue(body.ToArray());
        });
    }

    /// <summary>The variables of a sidecar that exports here, and does so at once.</summary>
    public string[] Variables =>
    [
        $"OTEL_EXPORTER_OTLP_ENDPOINT={_server.Urls.First()}", "OTEL_EXPORTER_OTLP_PROTOCOL=http/protobuf",
        "OTEL_BSP_SCHEDULE_DELAY=50",
    ];

    /// <summary>All bytes that have arrived.</summary>
    public string Text => string.Concat(_exports.Select(Encoding.Latin1.GetString));

    public IEnumerable<ExportedSpan> Spans =>
        from export in _exports
        from resource in Fields(export)[1]
        let service = Attributes(Fields(Fields(resource)[1].Single())[1])["service.name"]
        from scope in Fields(resource)[2]
        from span in Fields(scope)[2].Select(Fields)
        select new ExportedSpan(
            service, Encoding.UTF8.GetString(span[5].Single()), Hex(span[1]), Hex(span[2]), Hex(span[4]),
            Attributes(span[9]));

    public Task StartAsync() => _server.StartAsync();

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    private static string Hex(IEnumerable<byte[]> field) => Convert.ToHexStringLower(field.SingleOrDefault([]));

    /// <summary>A value that is no string is empty.</summary>
    private static Dictionary<string, string> Attributes(IEnumerable<byte[]> pairs) =>
        pairs.Select(Fields).ToDictionary(
            pair => Encoding.UTF8.GetString(pair[1].Single()),
            pair => Encoding.UTF8.GetString(Fields(pair[2].Single())[1].SingleOrDefault([])));

    /// <summary>The fields of a message by their numbers. Varints are empty.</summary>
    private static ILookup<int, byte[]> Fields(byte[] message)
    {
        List<(int Number, byte[] Bytes)> fields = [];
        using BinaryReader reader = new(new MemoryStream(message));
        while (reader.BaseStream.Position < message.Length)
        {
            int tag = reader.Read7BitEncodedInt();
            long number = (tag & 7) is 0 or 2 ? reader.Read7BitEncodedInt64() : 0;
            fields.Add((tag >> 3, reader.ReadBytes((tag & 7) switch { 1 => 8, 2 => (int)number, 5 => 4, _ => 0 })));
        }

        return fields.ToLookup(field => field.Number, field => field.Bytes);
    }
}

/// <summary>A span with its IDs in hexadecimal. The parent of a root is empty.</summary>
public sealed record ExportedSpan(
    string Service, string Name, string Trace, string Id, string Parent, IReadOnlyDictionary<string, string> Tags);
