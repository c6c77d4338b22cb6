using System.Diagnostics.CodeAnalysis;

namespace Ccr.Client;

/// <summary>The rows of the <see cref="NameTable"/> for HTTP and gRPC.</summary>
[UnconditionalSuppressMessage("Trimming", "IL2026", Justification = NameTable.OnlyKept)]
[UnconditionalSuppressMessage("Trimming", "IL2111", Justification = NameTable.OnlyKept)]
[UnconditionalSuppressMessage("AOT", "IL3050", Justification = NameTable.OnlyKept)]
internal static class ServiceNames
{
    public static readonly List<LibraryUse> Rows = [];

    public static readonly LibraryUse Http = Rows.Guarantee(
        "Finds Ccr's optional package for services.", "ServeAs and AddService are rejected.");

    public static readonly NamedMember HttpSupport = Http.Constructor("Ccr.Http.HttpSupport, Ccr.Http", "");

    public static readonly LibraryUse HttpErrors = Rows.Convenience(
        "Reads the status of a failed call.", "RunAsync may not retry after a conflict in a service.");

    public static readonly NamedMember
        StatusCode = HttpErrors.Property("System.Net.Http.HttpRequestException, System.Net.Http", "StatusCode");

    public static readonly LibraryUse HttpRequests = Rows.Guarantee(
        "Sees requests that do not join.", NameTable.NoStart);

    public static readonly NamedMember Request = HttpRequests.Property(
        "System.Net.Http.DiagnosticsHandler+RequestData, System.Net.Http", "Request", "HttpRequestMessage");

    public static readonly LibraryUse GrpcErrors = Rows.Convenience(
        "Reads the status of a failed call.", "RunAsync may not retry after a conflict in a service.");

    public static readonly NamedMember
        GrpcStatusCode = GrpcErrors.Property("Grpc.Core.RpcException, Grpc.Core.Api", "StatusCode");
}
