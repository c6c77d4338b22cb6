using Ccr.Services.Hosting;
using Ccr.Services.Location;

// ccr-location: the Location Server of one node, as a process of its own.
return await ServiceProgram.RunAsync("ccr-location", args, LocationPart.Create());
