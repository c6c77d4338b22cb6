using System.Collections;
using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Globalization;
using System.Reflection;
using System.Text.RegularExpressions;
using Ccr.Contract.Support;
using Microsoft.Extensions.Logging;

namespace Ccr.Contract;

/// <summary>What alerts, dashboards and programs rely on, read from the built assemblies.</summary>
public sealed partial class LibraryTests
{
    private const BindingFlags Declared = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Static
        | BindingFlags.Instance | BindingFlags.DeclaredOnly;

    private static readonly Type[] Types =
    [
        .. from file in Directory.GetFiles(AppContext.BaseDirectory, "*.dll")
           let name = Path.GetFileNameWithoutExtension(file)
           where Product().IsMatch(name)
           from type in Assembly.Load(name).GetTypes()
           select type,
    ];

    private readonly Observations _seen = new();

    [Fact]
    public void Log_events_keep_their_ids_names_levels_and_properties()
    {
        foreach (MethodInfo method in Types.SelectMany(type => type.GetMethods(Declared)))
        {
            if (method.GetCustomAttribute<LoggerMessageAttribute>() is { } logged)
            {
                string level = logged.Level == LogLevel.None ? "Varies" : $"{logged.Level}";
                string[] fields = [$"{logged.EventId}", logged.EventName ?? method.Name, level];
                _seen.Add(fields);
                Placeholder().Matches(logged.Message).ToList().ForEach(one => _seen.Add([.. fields, one.Value]));
            }
        }

        _seen.AssertContract("events.txt");
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task Metrics_keep_their_names_kinds_and_units()
    {
        using Scenario scenario = new();
        await using CcrRuntime ccr = await CcrRuntime.StartAsync(setup => setup.UseLog(scenario.PathOf("log")));
        await using (Client.AtomicAction action = await ccr.BeginAsync())
        {
            await action.CommitAsync();
        }

        Sidecar.SidecarMetrics.Publish();
        ConcurrentQueue<Instrument> published = [];
        using MeterListener listener = new() { InstrumentPublished = (one, _) => published.Enqueue(one) };
        listener.Start();
        string[] recorded =
            await File.ReadAllLinesAsync(Path.Combine(AppContext.BaseDirectory, "recorded/metrics.txt"));

        // The manager publishes its instruments after its start. The comparison names those that never come.
        await Record.ExceptionAsync(() => Until.TrueAsync(HasAll, "all metrics are published"));
        _seen.AssertContract("metrics.txt");

        bool HasAll()
        {
            foreach (Instrument one in published.Where(one => one.Meter.Name == "Ccr"))
            {
                _seen.Add(one.Name, one.GetType().Name.Split('`')[0], one.Unit ?? "-");
            }

            return _seen.Missing(recorded) is [];
        }
    }

    [Fact]
    public void Options_keep_their_defaults()
    {
        string[] settings = ["CcrSettings", "FileServerOptions", "LocationOptions"]; // internal, but users set them
        foreach (Type type in Types.Where(type => settings.Contains(type.Name) || (type.IsPublic
            && Options().IsMatch(type.Name) && type.GetConstructor(Type.EmptyTypes) is not null)))
        {
            object options = Activator.CreateInstance(type)!;
            foreach (PropertyInfo property in type.GetProperties(BindingFlags.Public | BindingFlags.Instance))
            {
                string name = $"{type.Name}.{property.Name}";
                _seen.Add(name, property.Name == "Program" ? "(its name)" : TextOf(property.GetValue(options)));
            }
        }

        _seen.AssertContract("defaults.txt");
    }

    /// <summary>The other contract tests record which code each command returns.</summary>
    [Fact]
    [Trait("Category", "Integration")]
    public async Task Exit_codes_keep_their_numbers()
    {
        foreach (FieldInfo code in typeof(Ccrctl.ExitCodes).GetFields().Where(field => field.FieldType == typeof(int)))
        {
            _seen.Add("ccrctl", code.Name, TextOf(code.GetValue(null)));
        }

        using Scenario scenario = new();
        await scenario.StartNodeAsync("tokyo");
        foreach (string program in (string[])["ccr-manager", "ccr-location", "ccr-files", "ccr-node"])
        {
            int code = await scenario.Start([program, "--node", "tokyo", "--data", "tokyo"]).ExitCodeAsync();
            _seen.Add(program, "its directory is in use", $"{code}");
        }

        _seen.AssertContract("exit-codes.txt");
    }

    private static string TextOf(object? value) => value switch
    {
        null => "null",
        string text => $"\"{text}\"",
        IFormattable or bool => Convert.ToString(value, CultureInfo.InvariantCulture)!,
        IEnumerable items => $"[{string.Join(", ", items.Cast<object>().Select(TextOf))}]",
        _ => "(an object)",
    };

    [GeneratedRegex("^ccr(?!.*(test|contract|demo))", RegexOptions.IgnoreCase)]
    private static partial Regex Product();

    [GeneratedRegex(@"(?<=\{)\w+")]
    private static partial Regex Placeholder();

    [GeneratedRegex("(Options|Settings)$")]
    private static partial Regex Options();
}
