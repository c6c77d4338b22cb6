[assembly: Needs("etcd etcdctl", Namespace = "Ccr.Clustering.Tests")]
