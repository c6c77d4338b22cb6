using Grpc.AspNetCore.Server;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Ccr.Grpc;

/// <summary>Propagates transactions from a gRPC client to a gRPC service.</summary>
public static class CcrGrpcExtensions
{
    /// <summary>Calls of this gRPC client are made within the caller's transaction.</summary>
    /// <param name="builder">What AddGrpcClient returned.</param>
    /// <param name="server">The service's name as a Server: "osaka.billing".</param>
    public static IHttpClientBuilder AddCcrInterceptor(this IHttpClientBuilder builder, string server)
    {
        CcrClientInterceptor interceptor = new(server);
        return builder.AddInterceptor(() => interceptor);
    }

    /// <summary>
    /// Calls to the gRPC services of this application work in their caller's transaction. The application has to be a
    /// Server of its node (ServeAs in AddCcr, or <see cref="Http.CcrHttpExtensions.AddCcrService"/>).
    /// </summary>
    /// <param name="builder">What AddGrpc returned.</param>
    public static IGrpcServerBuilder AddCcrInterceptor(this IGrpcServerBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.TryAddSingleton<CcrServerInterceptor>();
        builder.Services.TryAddSingleton(new Http.GrpcJoining());
        builder.Services.Configure<GrpcServiceOptions>(static options =>
        {
            // A second one would take each call for a repetition, and wait for the first.
            if (options.Interceptors.All(static one => one.Type != typeof(CcrServerInterceptor)))
            {
                options.Interceptors.Add<CcrServerInterceptor>();
            }
        });
        return builder;
    }
}
