[assembly: Needs("checkpoints python3 perl xz setpriv", Namespace = "Ccr.Artemis.Processes")]
