using System.Data.Common;
using Ccr.Resources.Xa;
using MySqlConnector;
using Npgsql;

namespace Ccr.Xa.Tests;

/// <summary>Connection strings as people and builders write them.</summary>
public sealed class SourceTests
{
    [Theory]
    [InlineData("Auto Enlist=false", false)]
    [InlineData("autoenlist = No", false)]
    [InlineData("AutoEnlist=true", true)]
    [InlineData("", true)]
    public void The_setting_of_MySqlConnector_is_read_by_each_of_its_names(string written, bool isOn)
    {
        using MySqlDataSource source = new($"Server=nowhere;{written}");
        Assert.Equal(isOn, DriverSettings.Of(source).IsOn("AutoEnlist"));
    }

    [Theory]
    [InlineData("Enlist=false", false)]
    [InlineData("ENLIST = False ", false)]
    [InlineData("", true)]
    public void So_is_that_of_Npgsql(string written, bool isOn)
    {
        using NpgsqlDataSource source = NpgsqlDataSource.Create($"Host=nowhere;{written}");
        Assert.Equal(isOn, DriverSettings.Of(source).IsOn("Enlist"));
    }
}
