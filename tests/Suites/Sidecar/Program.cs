return await InProcessRunner.RunAsync(args[0]);
