# Configures Debian's Slurm, with accounting, and starts it with its own systemd units.

# Slurm listens on the address of the host's name. It resolves none if the only address is 127.0.0.1.
echo localhost >/etc/hostname
hostname localhost
echo '127.0.0.1 localhost' >/etc/hosts
cat >/etc/systemd/system/second-address.service <<END
[Unit]
Before=munge.service
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=ip address add 127.0.0.2/8 dev lo
[Install]
WantedBy=multi-user.target
END
systemctl enable --now second-address

mariadb -e "create user slurm@localhost identified via unix_socket; grant all on slurm_acct_db.* to slurm@localhost"
cat >/etc/slurm/slurmdbd.conf <<END
DbdHost=localhost
CommunicationParameters=NoInAddrAny
SlurmUser=slurm
PidFile=/run/slurmdbd.pid
StorageType=accounting_storage/mysql
StorageHost=localhost
StorageUser=slurm
END
chown slurm: /etc/slurm/slurmdbd.conf
chmod 600 /etc/slurm/slurmdbd.conf
cat >/etc/slurm/slurm.conf <<END
ClusterName=test
SlurmctldHost=localhost(127.0.0.1)
CommunicationParameters=NoInAddrAny,NoCtldInAddrAny
SlurmUser=slurm
StateSaveLocation=/var/lib/slurm/slurmctld
SlurmdSpoolDir=/var/lib/slurm/slurmd
SlurmctldPidFile=/run/slurmctld.pid
SlurmdPidFile=/run/slurmd.pid
MailProg=/bin/true
ProctrackType=proctrack/linuxproc
TaskPlugin=task/none
MpiDefault=none
SelectType=select/cons_tres
SelectTypeParameters=CR_Core
SchedulerParameters=sched_interval=2,batch_sched_delay=0
SlurmdParameters=config_overrides
ReturnToService=2
PriorityType=priority/multifactor
AccountingStorageType=accounting_storage/slurmdbd
AccountingStorageHost=127.0.0.1
AccountingStorageEnforce=associations,limits,safe
NodeName=localhost NodeAddr=127.0.0.1 CPUs=128
PartitionName=main Nodes=localhost Default=YES MaxTime=60 DefaultTime=1
END
systemctl restart slurmdbd
until sacctmgr -n list cluster; do sleep 1; done
sacctmgr -i add cluster test
systemctl restart slurmctld slurmd
until sinfo -h -o %T | grep -qx idle; do sleep 1; done
useradd --create-home rosa
