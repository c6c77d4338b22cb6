[assembly: Needs(
    "root kubernetes-1.34/bin/kubelet coredns/bin/coredns containerd runc /usr/lib/cni/ptp buildah etcd nft openssl "
    + "postgres gcc make git ip pgrep",
    Namespace = "Ccr.Kubernetes")]
