using Etcdserverpb;
using Google.Protobuf;
using Mvccpb;

namespace Ccr.Clustering;

/// <summary>The parts of an etcd transaction.</summary>
internal static class Ops
{
    public static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    /// <summary>The first key after all with this prefix, which ends with an ASCII character.</summary>
    public static ByteString EndOf(string prefix) => Bytes(prefix[..^1] + (char)(prefix[^1] + 1));

    /// <summary>Values are compared, because revisions repeat after a restore. Null: the key does not exist.</summary>
    public static Compare Is(string key, string? value) => value is null
        ? new() { Key = Bytes(key), Target = Compare.Types.CompareTarget.Version, Version = 0 }
        : new() { Key = Bytes(key), Target = Compare.Types.CompareTarget.Value, Value = Bytes(value) };

    public static RequestOp Get(string key) => new() { RequestRange = new() { Key = Bytes(key) } };

    public static RequestOp GetAll(string prefix, bool keysOnly = false) =>
        new() { RequestRange = new() { Key = Bytes(prefix), RangeEnd = EndOf(prefix), KeysOnly = keysOnly } };

    public static RequestOp Put(string key, string value, long lease = 0) =>
        new() { RequestPut = new() { Key = Bytes(key), Value = Bytes(value), Lease = lease } };

    public static RequestOp Put(string key, ReadOnlySpan<byte> value) =>
        new() { RequestPut = new() { Key = Bytes(key), Value = ByteString.CopyFrom(value) } };

    public static RequestOp Delete(string key, ByteString? end = null) =>
        new() { RequestDeleteRange = new() { Key = Bytes(key), RangeEnd = end ?? ByteString.Empty } };

    public static RequestOp DeleteAll(string prefix) => Delete(prefix, EndOf(prefix));

    public static IList<KeyValue> Rows(this TxnResponse response, int index) =>
        response.Responses[index].ResponseRange.Kvs;

    public static string? Text(this TxnResponse response, int index) =>
        response.Rows(index).FirstOrDefault()?.Value.ToStringUtf8();

    /// <summary>The last segment of the key.</summary>
    public static string Name(this KeyValue row) => row.Key.ToStringUtf8().Split('/')[^1];
}
