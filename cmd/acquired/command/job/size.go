package job

import (
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	pb "acquired/proto/acquired/v1"
)

const mebibyte = 1 << 20

// SizeFlags hold the cores, memory and GPUs that a job needs or that a worker offers.
type SizeFlags struct {
	cores, memory string
	gpus          uint32
}

// Register adds the flags. whose completes their help, as in "the job needs", and cores is the default of --cores.
func (s *SizeFlags) Register(flags *pflag.FlagSet, whose, cores string) {
	flags.StringVar(&s.cores, "cores", cores, "CPU cores that "+whose+", such as 4 or 0.5")
	flags.StringVar(&s.memory, "memory", "", "memory that "+whose+", such as 512M, 4G or 1.5GiB; units are powers of 1024")
	flags.Uint32Var(&s.gpus, "gpus", 0, "GPUs that "+whose)
	argtype.DeclareFlag(flags, "cores", argtype.Quantity)
	argtype.DeclareFlag(flags, "memory", argtype.Quantity)
}

// Parse returns the size that the flags give.
func (s *SizeFlags) Parse() (*pb.JobSize, error) {
	size := &pb.JobSize{Gpus: s.gpus}
	whole, fraction, _ := strings.Cut(s.cores, ".")
	// Pad the fraction to three digits to get thousandths of a core: "0.5" becomes 500.
	cores, err := strconv.ParseUint(whole+(fraction + "000")[:3], 10, 64)
	if err != nil || len(fraction) > 3 || cores == 0 {
		return nil, cli.Usage("--cores %q is not a number of cores, such as 4 or 0.5", s.cores)
	}
	size.CoreThousandths = cores
	if s.memory == "" {
		return size, nil
	}
	size.MemoryMib, err = ParseMebibytes("memory", s.memory)
	if err != nil {
		return nil, err
	}
	return size, nil
}

// ParseMebibytes parses the size of a flag, and rounds it up to whole MiB.
func ParseMebibytes(flag, text string) (uint64, error) {
	bytes, err := cli.ParseSize(flag, text)
	if err != nil || bytes == 0 {
		return 0, err
	}
	if bytes < mebibyte {
		return 0, cli.Usage("--%s %q is less than 1 MiB", flag, text)
	}
	return (bytes-1)/mebibyte + 1, nil
}
