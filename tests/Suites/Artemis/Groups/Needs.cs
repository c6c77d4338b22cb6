[assembly: Needs("checkpoints python3 perl xz setpriv ip", Namespace = "Ccr.Artemis.Groups")]
