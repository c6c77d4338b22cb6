using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Reflection;
using Ccr.Client;
using Ccr.Protocol;
using Ccr.Transport;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Ccr.Services.Hosting;

/// <summary>--check-config: validates the settings in force and prints them. It starts and changes nothing.</summary>
internal sealed class SettingsReport
{
    private readonly OrderedDictionary<string, string> _values = [];

    /// <summary>Throws what a start would throw for a wrong setting.</summary>
    public static void Print(IHost host, IEnumerable<ServicePart> parts)
    {
        SettingsReport report = new();
        using (host)
        {
            foreach (ServicePart part in parts.Reverse())
            {
                part.Describe?.Invoke(host.Services, report);
            }

            IConfiguration all = host.Services.GetRequiredService<IConfiguration>();
            foreach (IConfigurationSection level in all.GetSection("Logging:LogLevel").GetChildren())
            {
                report.Add(level.Path, level.Value);
            }
        }

        foreach ((string key, string value) in report._values)
        {
            Console.Out.WriteLine(Printable.Of($"{key} = {value}".TrimEnd()));
        }
    }

    /// <summary>Fails with the complaint, if there is one.</summary>
    public static void Require(string? complaint)
    {
        if (complaint is not null)
        {
            throw new ArgumentException(complaint);
        }
    }

    /// <summary>Checks the certificates, and that a service may listen on the address.</summary>
    public static void CheckListening(string listen, string data, string? host)
    {
        try
        {
            bool hasCertificates = NodeCredentials.OfNode(new NodeLayout(data).Tls) is not null;
            Require(FrameAddress.ParseListen(listen).ListeningComplaint(hasCertificates, host));
        }
        catch (IOException unusable)
        {
            Require(unusable.Message);
        }
    }

    public void Add(string key, object? value) => _values[key] =
        value is bool flag ? (flag ? "true" : "false") : Convert.ToString(value, CultureInfo.InvariantCulture) ?? "";

    /// <summary>Adds what all services share.</summary>
    public void AddCommon(string node, string data, string? host, AccessOptions access)
    {
        string root = new NodeLayout(data).Root;
        Require(File.Exists(root) ? $"Data is '{root}', which is a file: name a directory." : null);
        Add("Node", node);
        Add("Data", root);
        Add("Host", host);
        AddSection("Access", access);
        string members = access.Group.Length > 0 ? "@" + access.Group.TrimStart('@') : "";
        Add("Access:Look", access.Look ?? members);
        Add("Access:Begin", access.Begin ?? members);
    }

    /// <summary>Adds the single values and the peers of an options class, which must have no secret.</summary>
    public void AddSection<[DynamicallyAccessedMembers(ServiceSettings.Settings)] T>(string section, T options)
    {
        foreach (PropertyInfo property in ServiceSettings.SettingsOf(typeof(T)))
        {
            if (property.GetValue(options) is Dictionary<string, string> entries)
            {
                entries.ToList().ForEach(entry => Add($"{section}:{property.Name}:{entry.Key}", entry.Value));
            }
            else if (property.CanWrite)
            {
                Add($"{section}:{property.Name}", property.GetValue(options));
            }
        }
    }
}
