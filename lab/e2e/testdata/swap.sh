#!/bin/sh -e
# Makes a node look as if it had swap, which its kubelet does not allow. The kernel is shared with
# the machine, so the node gets its own /proc/swaps, and a swapoff that only changes that file.
mountpoint -q /etc/lab
mountpoint -q /opt/lab/images.tar
printf 'Filename\tType\tSize\tUsed\tPriority\n/swap.img\tfile\t2097148\t0\t-2\n' >/run/swaps
mount --bind /run/swaps /proc/swaps
printf '#!/bin/sh\necho Filename Type Size Used Priority >/run/swaps\n' >/usr/local/sbin/swapoff
chmod 755 /usr/local/sbin/swapoff
sed -i 's/^failSwapOn:.*/failSwapOn: true/' /var/lib/kubelet/config.yaml
