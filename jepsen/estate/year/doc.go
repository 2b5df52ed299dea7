// Package year runs a year of a computing centre with the real programs: see make test-centre.
//
// The cluster starts eleven months ago, on a clock that the test moves, so months close and allocations
// end as they do in production. Slurm and MinIO keep the real time. The jobs of the past months therefore
// come from generated sacct files, and the twelfth month, which is the present one, has real jobs and S3.
//
// Without -year, the events of the past happen in two months, on one node and without Slurm or MinIO.
//
// With -upgrade, a centre of the last release is upgraded across the end of a month: see make test-centre-upgrade.
package year
