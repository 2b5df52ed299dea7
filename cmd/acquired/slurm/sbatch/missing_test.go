package sbatch_test

import (
	"fmt"
	"testing"

	"acquired/cmd/acquired/slurm/sbatch"
	pb "acquired/proto/acquired/v1"
)

func TestMissingVariables(t *testing.T) {
	t.Parallel()
	const isEmpty, isMentioned, isFine = "[SLURM_X] []", "[] [SLURM_X]", "[] []"
	for _, test := range []struct{ script, called, want string }{
		{"rm -rf scratch/$SLURM_X", "", isEmpty},
		{`rm -r "${SLURM_X}"/*`, "", isEmpty},
		{"cd ${SLURM_X%/}", "", isEmpty},
		{"echo $((7 * (1 + 2) + SLURM_X))", "", isEmpty},
		{"echo ${files[SLURM_X]}", "", isEmpty},
		{"print $ENV{SLURM_X};", "", isEmpty},
		{"echo SLURM_X=$SLURM_X", "", isEmpty},
		{"cat <<END\nSLURM_X=$SLURM_X\nEND", "", isEmpty},
		{"echo ${SLURM_X:-1}; rm -r run/$SLURM_X", "", isEmpty},
		{"./clean.sh", "rm -r run/$SLURM_X", isEmpty},
		{"SLURM_X=1; ./clean.sh", "rm -r run/$SLURM_X", isEmpty},
		{"echo $SLURM_JOB_ID", "", "[SLURM_JOB_ID] []"},
		{"#SBATCH -c 1\necho $SLURM_JOB_ID_old $SLURM_ARRAY_TASK_ID", "", "[SLURM_ARRAY_TASK_ID SLURM_JOB_ID_old] []"},

		{"mkdir run/${SLURM_X:-local}", "", isMentioned},
		{`echo "SLURM_X is ${SLURM_X-unset}"`, "", isMentioned},
		{"cd ${SLURM_X:?}", "", isMentioned},
		{"unset SLURM_X", "", isMentioned},
		{`n = os.environ["SLURM_X"]`, "", isMentioned},

		{"ls # scratch/$SLURM_X", "", isFine},
		{"SLURM_X=$$; rm -r run/$SLURM_X", "", isFine},
		{"SLURM_X=${SLURM_X:-1}; echo $SLURM_X", "", isFine},
		{": ${SLURM_X:=1}; echo $SLURM_X", "", isFine},
		{`if [ -z "$SLURM_X" ]; then SLURM_X=1; fi`, "", isFine},
		{"export SLURM_X=1; ./clean.sh", "rm -r run/$SLURM_X", isFine},
		{"./fit.py", "SLURM_X = int(os.getenv('SLURM_X', 0))\nfit(files[SLURM_X])", isFine},
		{"rm -rf scratch/$SLURM_GIVEN", "", isFine},
		{"#SBATCH -c 1\n./clean.sh $SLURM_JOB_NAME", "rm -rf scratch/$SLURM_JOB_ID", isFine},
	} {
		spec := &pb.JobSpec{Name: "fit", Script: []byte(test.script), Environment: []*pb.Metadatum{{Key: "SLURM_GIVEN", Value: "1"}}}
		if got := fmt.Sprint(sbatch.MissingVariables(spec, [][]byte{[]byte(test.called)})); got != test.want {
			t.Errorf("%q that calls %q: got %s, want %s", test.script, test.called, got, test.want)
		}
	}
}
