using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>An atomic action at its Servers: where they are, and what each request to them has to carry.</summary>
internal sealed class ActionAtServers(AtomicAction action)
{
    private readonly Dictionary<string, ServerPlace> _places = new(StringComparer.Ordinal);
    private readonly SingleFlight _extending = new(action.State.Lock, sharesFailure: false);
    private readonly long _began = RunAttempt.Current?.Began ?? DateTime.UtcNow.Ticks;
    private RequestNumbers? _numbers;

    /// <summary>All, by their names.</summary>
    public IReadOnlyDictionary<string, ServerPlace> Places
    {
        get
        {
            lock (action.State.Lock)
            {
                return new Dictionary<string, ServerPlace>(_places, StringComparer.Ordinal);
            }
        }
    }

    /// <summary>The name of the action's Server, if it has exactly one.</summary>
    public string? Only
    {
        get
        {
            lock (action.State.Lock)
            {
                return _places.Count == 1 ? _places.Keys.First() : null;
            }
        }
    }

    /// <summary>Numbers the requests that have to be known when they arrive again.</summary>
    public RequestNumbers Numbers
    {
        get
        {
            lock (action.State.Lock)
            {
                return _numbers ??= new RequestNumbers();
            }
        }
    }

    public ServerPlace? Find(string server)
    {
        lock (action.State.Lock)
        {
            return _places.GetValueOrDefault(server);
        }
    }

    /// <summary>The manager has begun the action there, or says why not.</summary>
    /// <exception cref="CcrRefusedException">It was not begun at one of them.</exception>
    public void Add(IEnumerable<ServerPlace> places)
    {
        Refusal? refused = null;
        lock (action.State.Lock)
        {
            foreach (ServerPlace place in places)
            {
                if (place.Refused is null)
                {
                    _places[place.Server] = place;
                    action.BeganWithServers = _began;
                }
                else
                {
                    refused ??= place.Refused;
                }
            }
        }

        if (refused is not null)
        {
            action.State.FailedRequest = refused;
            throw new CcrRefusedException(refused);
        }
    }

    /// <summary>Extends the action to one more Server.</summary>
    /// <exception cref="CcrRefusedException">It was not begun there.</exception>
    /// <exception cref="CcrManagerLostException">The session broke: the action is rolled back.</exception>
    public async Task<ServerPlace> ExtendAsync(string server, CancellationToken cancellation)
    {
        using ActionRequest request = action.BeginRequest();
        try
        {
            ServerPlace place = await action.AtManager.ExtendAsync(server, cancellation).ConfigureAwait(false);
            request.Answered();
            Add([place]);
            return place;
        }
        catch (CcrRefusedException e)
        {
            action.State.Watch?.Note(server, e);
            request.Answered();
            throw;
        }
    }

    /// <summary>Extends the action to a Server, once, and returns what each request to it has to carry.</summary>
    /// <exception cref="CcrRefusedException">It was not begun there.</exception>
    /// <exception cref="CcrManagerLostException">The session broke: the action is rolled back.</exception>
    public async Task<RequestContext> ContextAsync(string server, CancellationToken cancellation)
    {
        Savepoint.NoteRequest(action.Id);
        WorkNeeds.Current?.Add(NeedKind.Service, server);
        ServerPlace place = await _extending.GetAsync(new Extension(this, server), cancellation).ConfigureAwait(false);
        return RequestProof.Context(action.Id, place);
    }

    private sealed class Extension(ActionAtServers servers, string server) : SingleFlight.Flight<ServerPlace>(server)
    {
        public override ServerPlace? Find() => servers._places.GetValueOrDefault(Name);

        public override ValueTask<ServerPlace> GetAsync(CancellationToken cancellation) =>
            new(servers.ExtendAsync(Name, cancellation));
    }
}
