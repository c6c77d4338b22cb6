using Ccr.CcrManager;
using Ccr.LocationServer;

namespace Ccr;

/// <summary>A cluster, as the package Ccr.Etcd sets it up.</summary>
/// <param name="Open">Opens the store, given the application's name and the directory of its socket.</param>
/// <param name="Places">Creates the directory of Server addresses for the program's Location Server.</param>
/// <param name="Sections">The cluster's sections of the console.</param>
internal sealed record ClusterSetup(
    Func<string, SocketDirectory, ISlotStore> Open, PlaceDirectoryFactory Places, IConsoleSection[] Sections);
