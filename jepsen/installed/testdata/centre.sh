# Sets up three nodes, the backups and the Slurm connector, as docs/operate/install.md,
# docs/operate/backups.md and docs/connect/slurm.md say.
acquired cluster init centre
for node in node1 node2 node3; do
	cp -a centre/$node /var/lib/acquired/$node
	systemctl enable --now acquired@$node
done
until acquired cluster status; do sleep 1; done
acquired acl load centre/universe.yaml

mkdir -p /etc/acquired
acquired acl create /role/backup
acquired acl clause / --op Backup --to /role/backup
acquired identity create /workload/backup --role /role/backup
acquired identity certificate /workload/backup --files centre --context-file /etc/acquired/backup.context
chown acquired /etc/acquired/backup.context
echo 'BACKUP=/var/lib/acquired-backup --every 10s' >/etc/default/acquired-backup
systemctl enable --now acquired-backup

acquired slurm init /resource/hpc
acquired identity create /user/rosa --parents
acquired project create /project/physics --manager /user/rosa
acquired allocation grant /project/physics 50 --from /account/centre/pool/hpc --end 2040-12-31
acquired acl create /role/slurm
acquired acl clause /resource/hpc --op Meter --to /role/slurm
acquired identity create /workload/slurm --role /role/slurm --role /role/itsec
ssh-keygen -q -t ed25519 -N '' -f slurm.key
acquired identity ssh-key add /workload/slurm slurm.key.pub
acquired identity login /workload/slurm --key slurm.key --context-file slurm.context
mv slurm.key slurm.context /etc/acquired
chown slurm /etc/acquired/slurm.key /etc/acquired/slurm.context
echo 'CONNECTOR=/resource/hpc --principal /workload/slurm --key /etc/acquired/slurm.key --metrics 127.0.0.1:9410' >/etc/default/acquired-slurm
systemctl enable --now acquired-slurm
