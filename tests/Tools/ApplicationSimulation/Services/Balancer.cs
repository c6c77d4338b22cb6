using System.Net.Sockets;
using Ccr.ApplicationSimulation.Network;
using Ccr.ApplicationSimulation.Scheduling;
using Ccr.ApplicationSimulation.World;
using Microsoft.AspNetCore.Http;

namespace Ccr.ApplicationSimulation.Services;

internal enum HttpFault
{
    None,

    /// <summary>The request does not reach the service.</summary>
    LostRequest,

    /// <summary>The service responds, and the caller does not get that response.</summary>
    LostResponse,

    /// <summary>The request reaches the service after the balancer has given up.</summary>
    LateRequest,

    /// <summary>The caller gets the response late, if it still waits.</summary>
    LateResponse,

    /// <summary>A copy of the request reaches the service at the same time, or later.</summary>
    RepeatedRequest,

    /// <summary>The balancer drops its connection to the service, and sends the request again.</summary>
    RetriedRequest,

    /// <summary>The response breaks off after its headers.</summary>
    CutResponse,
}

/// <summary>The load balancer of all services. It sends each request to a random replica, and injects faults.</summary>
internal sealed class Balancer
{
    private readonly Deployment _world;

    public Balancer(Deployment world)
    {
        _world = world;
        Process = world.Scheduler.StartProcess("balancer", () =>
        {
            world.Network.Listen(Port = world.Network.Bind(), end => world.Scheduler.Watch(ServeAsync(end)));
            return Task.CompletedTask;
        });
    }

    public SimulatedProcess Process { get; }

    public int Port { get; private set; }

    private Random Random => _world.Random;

    private long Lateness =>
        Random.Seconds(0, Random.Pick<double>(_world.Plan.Services!.IsHarmless ? [0.01, 0.06] : [0.01, 0.06, 0.5, 3]));

    private static void Respond(ConnectionEnd caller, int status)
    {
        caller.Send(new ResponseHead(status, new HeaderDictionary()));
        caller.Send(Chunk.Last);
    }

    private async Task ServeAsync(ConnectionEnd accepted)
    {
        using ConnectionEnd caller = accepted;
        if (await HttpSender.NextAsync(caller) is not WebRequest request)
        {
            return;
        }

        HttpFault fault = HttpFault.None;
        if (_world.HasFaults && Random.Chance(_world.Plan.Services!.RequestFaults))
        {
            fault = Random.Pick(_world.Plan.Services.HttpFaults);
            _world.Transcript.Event(Process.Name, $"HTTP fault {fault}", $"{request}");
        }

        if (fault is HttpFault.LateRequest or HttpFault.RepeatedRequest)
        {
            _world.Scheduler.Post(Process, Lateness, () => _world.Scheduler.Watch(SendAndDiscardAsync(request)));
        }
        else if (fault == HttpFault.LostResponse)
        {
            await SendAndDiscardAsync(request);
        }
        else if (fault == HttpFault.RetriedRequest)
        {
            using ConnectionEnd? first = await SendAsync(request);
            await (first is null || Random.Chance(0.5) ? Deployment.PauseAsync(Lateness) : HttpSender.NextAsync(first));
        }

        if (fault is not (HttpFault.LostRequest or HttpFault.LostResponse or HttpFault.LateRequest))
        {
            await RelayAsync(caller, request, fault);
        }
        else if (Random.Chance(0.6))
        {
            // Without marks, a caller can compare only the status with what the service has sent.
            int success = _world.Plan.Services!.RemovesMarks ? 202 : 200;
            Respond(caller, Random.Pick([success, 404, 408, 429, 500, 502, 503, 504]));
        }
    }

    private async Task RelayAsync(ConnectionEnd caller, WebRequest request, HttpFault fault)
    {
        using ConnectionEnd? service = await SendAsync(request);
        _ = HttpSender.NextAsync(caller).ContinueWith(_ => service?.Dispose(), TaskScheduler.Default);
        if (service is null || await HttpSender.NextAsync(service) is not ResponseHead head)
        {
            Respond(caller, service is null ? 503 : 502);
            return;
        }

        if (_world.Plan.Services!.RemovesMarks)
        {
            head.Headers.Remove("ccr-response");
        }

        caller.Delay(fault == HttpFault.LateResponse ? Lateness : 0);
        caller.Send(head);
        while (fault != HttpFault.CutResponse && await HttpSender.NextAsync(service) is Chunk chunk)
        {
            caller.Send(chunk);
        }
    }

    private async Task SendAndDiscardAsync(WebRequest request)
    {
        using ConnectionEnd? service = await SendAsync(request);
        for (bool isOpen = service is not null; isOpen;)
        {
            isOpen = await HttpSender.NextAsync(service!) is not null;
        }
    }

    /// <summary>Returns null if no replica takes the request. Most requests avoid a frozen replica.</summary>
    private async Task<ConnectionEnd?> SendAsync(WebRequest request)
    {
        List<Replica> ready = _world.Replicas.FindAll(one => one.Application.Name == request.Headers.Host
            && one is { HasStarted: true, Host.UnroutedSinceUs: null, IsStopping: false }
            && (!one.Process.IsFrozen || Random.Chance(0.2)));
        try
        {
            ConnectionEnd? service =
                ready is [] ? null : await _world.Network.ConnectAsync(Random.Pick(ready).Host!.Port, default);
            service?.Send(request);
            return service;
        }
        catch (SocketException)
        {
            return null;
        }
    }
}
