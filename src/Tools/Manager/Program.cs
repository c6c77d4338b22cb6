using Ccr.Services.Hosting;
using Ccr.Services.Manager;
using Ccr.Transport;

// ccr-manager: the CCR Manager of one node, as a process of its own. Nothing in it waits on a socket's thread, so
// lanes may run there: half of a short round trip is saved.
TransportProcess.CallSinksInline();
return await ServiceProgram.RunAsync("ccr-manager", args, ManagerPart.Create());
