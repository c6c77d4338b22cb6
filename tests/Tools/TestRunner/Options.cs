using System.Globalization;

namespace Ccr.TestRunner;

/// <summary>The command line of ./ccr test.</summary>
internal sealed class Options
{
    public const string Usage = """
        ./ccr test [--quick] [--integration] [--long] [--group NAME]... [OPTION]...
          --quick        the quick tier. It is the default, and what dotnet test runs
          --integration  the slower tests that every CI run has
          --long         all long tests: kill campaigns, exhaustive search, Wine, packages, earlier releases, other
                         servers and other platforms. Some need root
          --ci           what CI runs after the quick tier: the integration tier, and a fixed set of long tests
          --part NAME    one part of the other long tests, such as transactions or nodes (see tests/parts.txt)
          --resume       leaves out the classes that have passed since the last run without --resume
          --group NAME   only this directory of tests/Suites, such as Runtime or Runtime/Store; may be repeated.
                         Without a tier it runs the quick and the integration tests
          --class NAME   only this class, such as OutboxTests; may be repeated
          --on PLATFORM  only the tests that are repeated on portable, debian13, postgresql13 or hosted
          --record       writes the measured costs to tests/costs.tsv
          --list         prints the selected classes, and runs nothing
          --seed N       other seeds than the fixed ones; "random" draws N and prints it
          --jobs N       the most test processes at once (as many as the cores can run)
        """;

    public HashSet<Tier> Tiers { get; } = [];

    /// <summary>Directories, relative to tests/Suites.</summary>
    public List<string> Groups { get; } = [];

    /// <summary>Names of classes, without their namespaces.</summary>
    public List<string> Classes { get; } = [];

    /// <summary>A name of tests/parts.txt. Null if <see cref="Tiers"/> select the tests.</summary>
    public string? Part { get; private set; }

    public Platform? Platform { get; private set; }

    public bool Resumes { get; private set; }

    public bool Records { get; private set; }

    public bool Lists { get; private set; }

    public int Seed { get; private set; }

    public int Jobs { get; private set; } = int.MaxValue;

    /// <param name="arguments">The command line.</param>
    /// <param name="groupOf">Returns the directory that a name of --group stands for.</param>
    public static Options Parse(IEnumerable<string> arguments, Func<string, string> groupOf)
    {
        Options options = new();
        options.SetSeed(Environment.GetEnvironmentVariable("CCR_TEST_SEED") is { Length: > 0 } seed ? seed : "0");
        Queue<string> words = new(arguments);
        while (words.TryDequeue(out string? word))
        {
            string Value() => words.Count > 0 ? words.Dequeue() : throw new UsageException($"{word} needs a value.");
            options.Set(word, Value, groupOf);
        }

        if (options.Part is not null && options.Tiers.Count > 0)
        {
            throw new UsageException("--ci and --part select their own tiers. Leave out the others.");
        }

        if (options.Part is null && options.Tiers.Count == 0)
        {
            options.Tiers.UnionWith(
                options.Platform is not null ? [Tier.Long]
                : options.Groups.Count + options.Classes.Count > 0 ? [Tier.Quick, Tier.Integration]
                : [Tier.Quick]);
        }

        return options;
    }

    private static int Number(string text, int least, string otherwise) =>
        text.Length <= 9 && int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int number)
        && number >= least
            ? number
            : throw new UsageException(otherwise);

    private void Set(string option, Func<string> value, Func<string, string> groupOf)
    {
        switch (option)
        {
            case "--quick" or "--integration" or "--long":
                Tiers.Add(Enum.Parse<Tier>(option[2..], ignoreCase: true));
                break;
            case "--group":
                Groups.Add(groupOf(value()));
                break;
            case "--class":
                Classes.Add(value());
                break;
            case "--on":
                string name = value();
                Platform = Platform.All.FirstOrDefault(platform => platform.Name == name) ?? throw new UsageException(
                    $"--on takes one of: {string.Join(", ", Platform.All.Select(platform => platform.Name))}.");
                break;
            case "--part" or "--ci":
                Part = Part is not null ? throw new UsageException("a run has one part. Start one for each.")
                    : option == "--ci" ? Parts.Ci
                    : value();
                break;
            case "--slice" or "--area":
                throw new UsageException($"--part has replaced {option}. {Parts.File} has the parts.");
            case "--jobs":
                Jobs = Number(value(), 1, "--jobs takes a number above 0.");
                break;
            case "--seed":
                SetSeed(value());
                break;
            case "--resume":
                Resumes = true;
                break;
            case "--record":
                Records = true;
                break;
            case "--list":
                Lists = true;
                break;
            default:
                throw new UsageException($"there is no option '{option}'.\n{Usage}");
        }
    }

    private void SetSeed(string text) => Seed = text == "random"
        ? Random.Shared.Next(1, 1_000_000_000)
        : Number(text, 0, "--seed takes a number of at most nine digits, or the word random.");
}
