#!/usr/bin/env bash
# One Kubernetes node for tests. It has its own namespaces and cgroups, and no route out. It needs root and cgroup v1.
#   node.sh DIR run          prints "ready", and runs until its standard input ends. Logs go to DIR/log
#   node.sh DIR in COMMAND   runs a command on the node, where kubectl, ctr and the names of Services work
#   node.sh DIR load FILE    imports an image
set -eu
self=$(realpath "$0")
state=$(realpath -m "$1") && shift
programs=${CCR_ARTIFACTS:-${self%/eng/*}/artifacts}/conda
path=$programs/kubernetes-1.34/bin:$programs/coredns/bin:/usr/sbin:/usr/bin:/sbin:/bin
clean=(env -i "PATH=$path" "HOME=$state" "KUBECONFIG=$state/kubeconfig")
controllers=(cpu cpuacct cpuset memory devices freezer blkio pids systemd)
address=10.200.0.1

await() {
  local last=$((SECONDS + 120))
  until "$@" &>/dev/null; do
    [ $SECONDS -lt $last ] || { echo "timed out: $*" >&2 && return 1; }
    sleep 0.3
  done
}

join_cgroups() {
  local group
  while read -r group; do echo $BASHPID >"$group/cgroup.procs"; done <"$state/cgroups"
}

# They are below the caller's, so that its limits still apply.
create_cgroups() {
  local one group
  for one in "${controllers[@]}"; do
    group=$(sed -nE "s/^[0-9]+:(.*[,=])?$one(,[^:]*)?://p" /proc/self/cgroup)
    group=$(realpath "/sys/fs/cgroup/$one")$group/ccr-k8s-$$
    [ -d "$group" ] || { mkdir "$group" && echo "$group" >>"$state/cgroups"; }
    case $one in
      cpuset) cat "$group/../cpuset.cpus" >"$group/cpuset.cpus" && cat "$group/../cpuset.mems" >"$group/cpuset.mems" ;;
      cpu) echo 4096 >"$group/cpu.shares" ;; # otherwise the whole node weighs as much as one thread
    esac
  done
}

delete_cgroups() {
  local group
  while read -r group; do await find "$group" -depth -type d -delete; done <"$state/cgroups"
}

run() {
  mkdir -p "$state"/{lib,log,cni} && : >"$state/cgroups"
  trap delete_cgroups EXIT
  create_cgroups
  (join_cgroups && echo $BASHPID >"$state/pid" &&
    exec "${clean[@]}" unshare --net --mount --uts --ipc --cgroup --pid --mount-proc --kill-child "$self" "$state" boot)
}

isolate() {
  local one file
  hostname node
  mount -t sysfs -o ro sysfs /sys && mount -t tmpfs tmpfs /sys/fs/cgroup
  while IFS=: read -r _ one _; do
    [[ " ${controllers[*]} " == *" ${one##*[,=]} "* && -n $one ]] || continue
    mount --mkdir -t cgroup -o "${one/name=/none,name=}" cgroup "/sys/fs/cgroup/${one#name=}"
  done </proc/self/cgroup

  # The kubelet would change these settings for the whole machine. It gets a read-only view that has its values.
  mount --bind /proc/sys /proc/sys && mount --bind /proc/sys/net /proc/sys/net && mount -o remount,bind,ro /proc/sys
  for one in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
    kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
    file=$(mktemp -p .) && echo "${one#*=}" >"$file" && mount -o bind,ro "$file" "/proc/sys/${one%=*}"
  done
  echo "nameserver $address" >resolv.conf && mount --bind resolv.conf /etc/resolv.conf
  mount -t tmpfs tmpfs /run && mount -t tmpfs tmpfs /dev/shm
  mount --bind lib /var/lib && mount --bind log /var/log && mount --make-rshared /
  ip link set lo up && ip link add node0 up type bridge && ip address add $address/32 dev node0
  ip route add 10.202.0.0/24 dev node0 src $address
}

configure() {
  local token
  openssl genrsa -out accounts.key 2048
  token=$(openssl rand -hex 16) && echo "$token,admin,1,system:masters" >tokens
  kubectl config set-cluster test --server=https://$address:6443 --insecure-skip-tls-verify
  kubectl config set-credentials test --token="$token"
  kubectl config set-context test --cluster=test --user=test && kubectl config use-context test
  cat >cni/pods.conflist <<END
{ "cniVersion": "0.4.0", "name": "pods", "plugins": [{ "type": "ptp",
  "ipam": { "type": "host-local", "subnet": "10.201.0.0/24", "routes": [{ "dst": "10.200.0.0/14" }] } }] }
END
  cat >containerd.toml <<END
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:dev"
restrict_oom_score_adj = true # lowering a score needs CAP_SYS_RESOURCE
cni = { bin_dir = "/usr/lib/cni", conf_dir = "$state/cni" }
END
  cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
authentication: { anonymous: { enabled: true }, webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
clusterDNS: [$address]
clusterDomain: cluster.local
resolvConf: ""
volumePluginDir: /var/lib/kubelet/volume-plugins
oomScoreAdj: 0
maxOpenFiles: $(ulimit -Hn)
syncFrequency: 10s
failSwapOn: false
makeIPTablesUtilChains: false
imageGCHighThresholdPercent: 100
evictionHard: { memory.available: 100Mi }
END
  printf '.:53 {\n bind %s\n kubernetes cluster.local {\n  kubeconfig %s test\n }\n}\n' $address "$KUBECONFIG" >Corefile
}

daemon() { "$@" </dev/null &>"/var/log/$1.log" & }

start() {
  daemon etcd --data-dir /run/etcd --listen-client-urls http://127.0.0.1:2379 \
    --advertise-client-urls http://127.0.0.1:2379
  # That feature needs a later etcd than Debian's.
  daemon kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address $address --cert-dir certificates \
    --service-cluster-ip-range 10.202.0.0/24 --token-auth-file tokens --authorization-mode RBAC \
    --service-account-issuer https://$address --service-account-key-file accounts.key \
    --service-account-signing-key-file accounts.key --allow-privileged --kubelet-preferred-address-types InternalIP \
    --feature-gates SizeBasedListCostEstimate=false
  daemon containerd --config containerd.toml
  await kubectl get --raw /readyz
  daemon kube-controller-manager --kubeconfig kubeconfig --leader-elect=false --secure-port 0 \
    --service-account-private-key-file accounts.key --root-ca-file certificates/apiserver.crt \
    --flex-volume-plugin-dir /var/lib/kubelet/volume-plugins
  daemon kube-scheduler --kubeconfig kubeconfig --leader-elect=false --secure-port 0
  daemon kubelet --kubeconfig kubeconfig --config kubelet.yaml --node-ip $address
  await kubectl get node node
  daemon kube-proxy --kubeconfig kubeconfig --proxy-mode nftables --conntrack-max-per-core 0 --oom-score-adj 0
  daemon coredns -conf Corefile
  await kubectl wait node node --for condition=Ready
  await kubectl get serviceaccount default
}

# Claims of the default class get one of these.
add_volumes() {
  local one
  {
    echo 'apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: { name: local, annotations: { storageclass.kubernetes.io/is-default-class: "true" } }
provisioner: kubernetes.io/no-provisioner'
    for one in {1..12}; do
      mkdir -p "/var/lib/volumes/$one"
      echo "---
apiVersion: v1
kind: PersistentVolume
metadata: { name: volume-$one }
spec:
  storageClassName: local
  capacity: { storage: 1Gi }
  accessModes: [ReadWriteOnce]
  local: { path: /var/lib/volumes/$one }
  nodeAffinity:
    required: { nodeSelectorTerms: [{ matchFields: [{ key: metadata.name, operator: In, values: [node] }] }] }"
    done
  } | kubectl apply -f -
}

# Process 1 of the node. All other processes, mounts and interfaces end with it.
boot() {
  cd "$state" && exec 3>&1 >log/boot.log
  isolate
  configure
  start
  add_volumes
  echo ready >&3
  while read -r _; do :; done
}

enter() {
  join_cgroups
  exec "${clean[@]}" nsenter --target "$(pgrep -P "$(cat "$state/pid")")" -n -m -u -i -C -p --wdns="$PWD" "$@"
}

case ${1:-} in
  run | boot) "$1" ;;
  in) enter "${@:2}" ;;
  load) enter ctr -n k8s.io images import "$2" ;;
  *) sed -n '2,5s/^# //p' "$self" && exit 2 ;;
esac
