using System.Buffers;
using Grpc.AspNetCore.Server;
using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace Ccr.Grpc;

/// <summary>Messages as octets, by their method's own marshaller, which need not be that of Protocol Buffers.</summary>
internal static class MessageOctets
{
    /// <summary>The marshaller of a call's responses; null where its endpoint does not tell.</summary>
    public static Marshaller<TResponse>? OfAnswers<TRequest, TResponse>(ServerCallContext call) =>
        (call.GetHttpContext().GetEndpoint()?.Metadata.GetMetadata<GrpcMethodMetadata>()?.Method
            as Method<TRequest, TResponse>)?.ResponseMarshaller;

    public static byte[] ToOctets<T>(this Marshaller<T> marshaller, T message)
    {
        Writing writing = new();
        marshaller.ContextualSerializer(message, writing);
        return writing.Octets;
    }

    public static T FromOctets<T>(this Marshaller<T> marshaller, byte[] octets) =>
        marshaller.ContextualDeserializer(new Reading(octets));

    private sealed class Writing : SerializationContext
    {
        private readonly ArrayBufferWriter<byte> _buffer = new();

        public byte[] Octets { get; private set; } = [];

        public override IBufferWriter<byte> GetBufferWriter() => _buffer;

        public override void Complete() => Octets = _buffer.WrittenSpan.ToArray();

        public override void Complete(byte[] payload) => Octets = [.. payload];
    }

    private sealed class Reading(byte[] octets) : DeserializationContext
    {
        public override int PayloadLength => octets.Length;

        public override byte[] PayloadAsNewBuffer() => [.. octets];

        public override ReadOnlySequence<byte> PayloadAsReadOnlySequence() => new(octets);
    }
}
