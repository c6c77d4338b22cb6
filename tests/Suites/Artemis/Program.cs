return await InProcessRunner.RunAsync(args.Single());
