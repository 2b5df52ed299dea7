package supervisor

import (
	"fmt"
	"os"
	"syscall"
)

// socketPair returns two connected sockets that child processes do not inherit.
func socketPair() (a, b *os.File, err error) {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	ends, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		return nil, nil, err
	}
	syscall.CloseOnExec(ends[0])
	syscall.CloseOnExec(ends[1])
	return os.NewFile(uintptr(ends[0]), "socket"), os.NewFile(uintptr(ends[1]), "socket"), nil
}

// sendFiles passes the files of a job's logs to its supervisor.
func sendFiles(socket *os.File, logs []Log) error {
	if len(logs) == 0 {
		return nil
	}
	var descriptors []int
	for _, log := range logs {
		descriptors = append(descriptors, int(log.File.Fd()))
	}
	return syscall.Sendmsg(int(socket.Fd()), []byte{0}, syscall.UnixRights(descriptors...), nil, 0)
}

// receiveLogs receives the files of sendFiles, which were sent before the request.
func receiveLogs(selections []Selection) (logs []*logWriter, err error) {
	if len(selections) == 0 {
		return nil, nil
	}
	const descriptorSize = 4
	space := make([]byte, syscall.CmsgSpace(descriptorSize*len(selections)))
	_, n, _, _, err := syscall.Recvmsg(fileSocket, make([]byte, 1), space, 0)
	if err != nil {
		return nil, err
	}
	var descriptors []int
	if messages, _ := syscall.ParseSocketControlMessage(space[:n]); len(messages) == 1 {
		descriptors, _ = syscall.ParseUnixRights(&messages[0])
	}
	if len(descriptors) != len(selections) {
		return nil, fmt.Errorf("the job's supervisor received %d of %d log files", len(descriptors), len(selections))
	}
	for i, descriptor := range descriptors {
		syscall.CloseOnExec(descriptor)
		logs = append(logs, &logWriter{Log: Log{os.NewFile(uintptr(descriptor), "log"), selections[i]}})
	}
	return logs, nil
}
