using System.Buffers;
using System.Text;
using Ccr.Grpc;
using Grpc.AspNetCore.Server.Model;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Ccr.Http.Tests;

/// <summary>A gRPC service on Kestrel that is a Server of a node, with a method of each kind.</summary>
internal sealed class GrpcService : IServiceMethodProvider<GrpcService>, IAsyncDisposable
{
    /// <summary>Of the contextual kind, as generated code has it.</summary>
    private static readonly Marshaller<string> Text = new(
        (text, context) =>
        {
            context.SetPayloadLength(Encoding.UTF8.GetByteCount(text));
            context.GetBufferWriter().Write(Encoding.UTF8.GetBytes(text));
            context.Complete();
        },
        context => Encoding.UTF8.GetString(context.PayloadAsReadOnlySequence()));

    private readonly List<GrpcChannel> _channels = [];
    private WebApplication _app = null!;

    /// <summary>What every method does with each word that it is sent.</summary>
    public Func<string, ServerCallContext, Task<string>> Work { get; set; } = (word, _) => Task.FromResult(word);

    /// <summary>True: middleware responds with 401, as authorization does.</summary>
    public Func<bool> Denies { get; set; } = () => false;

    public string Name => _app.Services.GetRequiredService<CcrService>().Name;

    public Uri Address => new(_app.Urls.First());

    public static Method<string, string> Method(MethodType kind) => new(kind, "Words", $"{kind}", Text, Text);

    public static async Task<GrpcService> StartAsync(
        TestNode node, string name, bool intercepts = true, bool byAddCcr = false)
    {
        GrpcService service = new();
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(["--urls", "http://127.0.0.1:0"]);
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(k => k.ConfigureEndpointDefaults(e => e.Protocols = HttpProtocols.Http2));
        builder.Services.AddSingleton(service).AddSingleton<IServiceMethodProvider<GrpcService>>(service);
        _ = byAddCcr
            ? builder.Services.AddCcr(ccr => ccr.UseNode(node.Layout.Root).ServeAs(name))
            : builder.Services.AddCcrService(options => (options.Name, options.NodeData) = (name, node.Layout.Root));
        builder.Services.AddGrpc(options => options.Interceptors.Add<Wrapping>());
        if (intercepts)
        {
            builder.Services.AddGrpc().AddCcrInterceptor().AddCcrInterceptor(); // twice is once
        }

        service._app = builder.Build();
        service._app.Use((http, next) => service.Denies() ? Results.Unauthorized().ExecuteAsync(http) : next(http));
        service._app.UseCcrActions();
        service._app.MapGrpcService<GrpcService>();
        await service._app.StartAsync();
        await service._app.Services.GetRequiredService<CcrService>().Server!.Registered;
        return service;
    }

    /// <summary>Its calls know of no action.</summary>
    public CallInvoker Plain(GrpcChannelOptions? options = null)
    {
        _channels.Add(GrpcChannel.ForAddress(Address, options ?? new GrpcChannelOptions()));
        return _channels[^1].CreateCallInvoker();
    }

    /// <summary>Its calls are made within the caller's action.</summary>
    public CallInvoker Client(GrpcChannelOptions? options = null) =>
        Plain(options).Intercept(new CcrClientInterceptor(Name));

    public void OnServiceMethodDiscovery(ServiceMethodProviderContext<GrpcService> context)
    {
        context.AddUnaryMethod(Method(MethodType.Unary), [], (_, words, call) => JoinAsync(Split(words), call));
        context.AddClientStreamingMethod(
            Method(MethodType.ClientStreaming), [], (_, words, call) => JoinAsync(words.ReadAllAsync(), call));
        context.AddServerStreamingMethod(
            Method(MethodType.ServerStreaming), [], (_, words, to, call) => EachAsync(Split(words), to, call));
        context.AddDuplexStreamingMethod(
            Method(MethodType.DuplexStreaming), [], (_, words, to, call) => EachAsync(words.ReadAllAsync(), to, call));
    }

    public async ValueTask DisposeAsync()
    {
        _channels.ForEach(channel => channel.Dispose());
        await _app.StopAsync();
        await _app.DisposeAsync();
    }

    private static async IAsyncEnumerable<string> Split(string words)
    {
        foreach (string word in words.Split(' '))
        {
            yield return word;
        }
    }

    private async Task<string> JoinAsync(IAsyncEnumerable<string> words, ServerCallContext call)
    {
        List<string> answers = [];
        await foreach (string word in words)
        {
            answers.Add(await Work(word, call));
        }

        return string.Join(' ', answers);
    }

    private async Task EachAsync(IAsyncEnumerable<string> words, IServerStreamWriter<string> to, ServerCallContext call)
    {
        await foreach (string word in words)
        {
            await to.WriteAsync(await Work(word, call));
        }
    }

    /// <summary>An interceptor of the application before ours. As most do, its writer takes no token.</summary>
    private sealed class Wrapping : Interceptor
    {
        public override Task ServerStreamingServerHandler<TRequest, TResponse>(
            TRequest request, IServerStreamWriter<TResponse> responseStream, ServerCallContext context,
            ServerStreamingServerMethod<TRequest, TResponse> continuation) =>
            continuation(request, new Writer<TResponse>(responseStream), context);

        private sealed class Writer<T>(IServerStreamWriter<T> inner) : IServerStreamWriter<T>
        {
            public WriteOptions? WriteOptions { get; set; }

            public Task WriteAsync(T message) => inner.WriteAsync(message);
        }
    }
}
