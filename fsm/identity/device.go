package identity

import (
	"slices"

	"acquired/fsm/core/command"
)

// Device is a remembered browser. A login from it needs no two-factor code, but still needs the password.
type Device struct {
	ID, Label string
	// Since is the log time at which the device was remembered.
	Since int64
}

const (
	// DeviceNanos is how long a device is remembered: 30 days.
	DeviceNanos = 30 * 24 * 3600 * second
	// MaxDevices is the maximum number of devices per principal. A further device replaces the oldest.
	MaxDevices = 20
)

// DevicesOf returns the remembered devices that are still valid. Changing the password, setting up new two-factor
// codes, or revoking all of the principal's credentials invalidates every device.
func DevicesOf(v *command.ReadView, record Password) (valid []Device) {
	revokedAt := RevokedAt(v, record.Principal)
	for _, device := range record.Devices {
		if device.Since > revokedAt && v.Time < device.Since+DeviceNanos {
			valid = append(valid, device)
		}
	}
	return valid
}

// remember adds a device, and drops the oldest devices beyond MaxDevices.
func (p *Password) remember(device Device) {
	p.Devices = append(slices.Clone(p.Devices[max(0, len(p.Devices)+1-MaxDevices):]), device)
}

func (p *Password) forget(id string) (ok bool) {
	before := len(p.Devices)
	p.Devices = slices.DeleteFunc(slices.Clone(p.Devices), func(device Device) bool { return device.ID == id })
	return len(p.Devices) < before
}
