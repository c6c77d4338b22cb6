using System.Globalization;

namespace Ccr.TestRunner;

/// <summary>The command line of ./ccr test.</summary>
internal sealed class Options
{
    public const string Usage = """
        ./ccr test [--quick] [--integration] [--long] [--group NAME]... [OPTION]...
          --quick        the quick tier. It is the default, and what dotnet test runs
          --integration  the slower tests that every CI run has
          --long         all slices: kill campaigns, exhaustive search, Wine, packages, earlier releases, other
                         servers and other platforms. Some need root
          --slice N      one slice of the long tests; may be repeated
          --resume       leaves out the classes that have passed since the last run without --resume
          --group NAME   only this directory of tests/Suites, such as Runtime or Runtime/Store; may be repeated.
                         Without a tier it runs the quick and the integration tests
          --class NAME   only this class, such as OutboxTests; may be repeated
          --area NAME    only this area of tests/costs.tsv; may be repeated
          --on PLATFORM  only the tests that are repeated on net11, portable or debian13
          --ci           the integration tier, long tests of the areas that changed, and the next slice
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

    public List<string> Areas { get; } = [];

    public List<int> Slices { get; } = [];

    public Platform? Platform { get; private set; }

    public bool IsCi { get; private set; }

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

        if (options.Platform is not null && options.Tiers.Count + options.Slices.Count == 0)
        {
            options.Tiers.UnionWith([Tier.Integration, Tier.Long]);
        }

        bool isNarrowed = options.Groups.Count + options.Areas.Count + options.Classes.Count > 0;
        if (options.IsCi && (isNarrowed || options.Tiers.Count + options.Slices.Count > 0))
        {
            throw new UsageException("--ci selects its own tests. Leave out the tiers, --slice and the filters.");
        }

        if (options.Tiers.Count + options.Slices.Count == 0 && !options.IsCi)
        {
            options.Tiers.UnionWith(isNarrowed ? [Tier.Quick, Tier.Integration] : [Tier.Quick]);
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
            case "--area":
                Areas.Add(value());
                break;
            case "--on":
                string name = value();
                Platform = Platform.All.FirstOrDefault(platform => platform.Name == name) ?? throw new UsageException(
                    $"--on takes one of: {string.Join(", ", Platform.All.Select(platform => platform.Name))}.");
                break;
            case "--slice":
                Slices.Add(Number(value(), 1, "--slice takes a number above 0."));
                break;
            case "--jobs":
                Jobs = Number(value(), 1, "--jobs takes a number above 0.");
                break;
            case "--seed":
                SetSeed(value());
                break;
            case "--ci":
                IsCi = true;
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
