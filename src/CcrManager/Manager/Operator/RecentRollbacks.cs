using System.Text.RegularExpressions;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Operator;

/// <summary>The rollbacks of the last hour at this node, grouped by reason. A commit costs it nothing.</summary>
internal sealed partial class RecentRollbacks(TimeProvider time)
{
    /// <summary>Beyond this, the group with the oldest last rollback is dropped.</summary>
    public const int GroupsMax = 100;

    private const int CharactersMax = 600;
    private const long KeptMs = 3_600_000, PeriodMs = 60_000;

    private readonly Lock _lock = new();
    private readonly Dictionary<(RefusalCode Code, string Pattern), Group> _groups = [];

    public void Add(AtomicActionId action, Refusal why)
    {
        why = why with { Text = Clipped(why.Text) };
        (RefusalCode, string) key = (why.Code, PatternOf(why));
        lock (_lock)
        {
            if (!_groups.TryGetValue(key, out Group? group))
            {
                if (_groups.Count == GroupsMax)
                {
                    _groups.Remove(_groups.MinBy(one => one.Value.LastMs).Key);
                }

                _groups[key] = group = new Group();
            }

            group.Add(action, why, time.NowMs());
        }
    }

    /// <summary>The group with the latest rollback comes first.</summary>
    public IReadOnlyList<RollbackGroup> Read()
    {
        lock (_lock)
        {
            long nowMs = time.NowMs();
            return [.. _groups.Values.Select(one => one.Read(nowMs)).OfType<RollbackGroup>().OrderBy(g => g.LastAgoMs)];
        }
    }

    /// <summary>Cuts a text of another process, and never within a surrogate pair.</summary>
    internal static string Clipped(string text, int charactersMax = CharactersMax) => text.Length <= charactersMax
        ? text
        : text[..(char.IsHighSurrogate(text[charactersMax - 1]) ? charactersMax - 1 : charactersMax)] + "...";

    /// <summary>Names of Servers and nodes separate reasons. IDs, numbers and the paths of files do not.</summary>
    private static string PatternOf(Refusal why) => IdOrNumber().Replace(
        why.Code is RefusalCode.NoSuchServer or RefusalCode.NodeUnreachable ? why.Text : Quoted().Replace(why.Text, ""),
        "");

    [GeneratedRegex(@"(?<![\w.-])(?:[\w-]+:\d+\.\d+(?![\w-]|\.\d)|\d+(?:[.,]\d+)?(?![\w-]|\.\w))")]
    private static partial Regex IdOrNumber();

    [GeneratedRegex(@"(?<!\w)'[^']*'")]
    private static partial Regex Quoted();

    /// <summary>Counts by the minute, so that old rollbacks leave the count.</summary>
    private sealed class Group
    {
        private readonly List<(long FirstMs, long Count)> _periods = [];
        private (AtomicActionId Action, Refusal Why) _last;

        public long LastMs { get; private set; }

        public void Add(AtomicActionId action, Refusal why, long nowMs)
        {
            (_last, LastMs) = ((action, why), nowMs);
            if (_periods is [.., var current] && nowMs - current.FirstMs < PeriodMs)
            {
                _periods[^1] = (current.FirstMs, current.Count + 1);
                return;
            }

            DropOld(nowMs);
            _periods.Add((nowMs, 1));
        }

        public RollbackGroup? Read(long nowMs)
        {
            DropOld(nowMs);
            return _periods.Count == 0 ? null : new RollbackGroup(
                _last.Why, _periods.Sum(one => one.Count), nowMs - _periods[0].FirstMs, nowMs - LastMs, _last.Action);
        }

        private void DropOld(long nowMs) => _periods.RemoveAll(one => nowMs - one.FirstMs > KeptMs);
    }
}
