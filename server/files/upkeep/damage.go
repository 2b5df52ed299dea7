package upkeep

import (
	"context"
	"log/slog"

	"acquired/fsm/core/command"
	"acquired/fsm/drive"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/server/files/filestore"
	"acquired/server/transport/call"
)

// recordDamage marks an object as damaged, or as intact if damage is empty.
func (k *Keeper) recordDamage(ctx context.Context, object uint64, damage string) error {
	if damage != "" {
		k.objects.WithLabelValues("damaged").Inc()
		k.log.LogAttrs(ctx, slog.LevelError, "a file is damaged", slog.String("object", drive.ObjectKey(object)), slog.String("damage", damage))
	}
	return k.proposeDamage(ctx, object, damage)
}

func (k *Keeper) proposeDamage(ctx context.Context, object uint64, damage string) error {
	req := &statev1.ObjectsCheckedRequest{Objects: []*statev1.CheckedObject{{Object: object, Damage: damage}}}
	return k.backend.ForwardSystem(call.InBackground(ctx), drive.Checked.Name, req)
}

// recordReadDamage marks an object that a read on any node has found damaged. It waits until the mark is recorded, so
// that an upload right after the failed download repairs the object. If marking fails, the next read or scrub finds
// the damage again.
func (k *Keeper) recordReadDamage(ctx context.Context, tier *filestore.Tier, key, damage string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), call.DefaultTimeout)
	defer cancel()
	number, _ := drive.ParseObjectKey(key)
	var isNewDamage bool
	err := k.latest(ctx, command.Caller{}, func(v *command.ReadView) error {
		object, _ := drive.FindObject(v, number)
		current, err := k.stores.Tier(v, tier.Name)
		// Ignore the finding if the store has been reopened since the read: a node that was behind may have used the
		// store's former address, or lacked a new key.
		isNewDamage = err == nil && current.Opened == tier.Opened && object.State == drive.Live && object.Damage == ""
		return err
	})
	if err == nil && isNewDamage {
		_ = k.recordDamage(ctx, number, damage)
	}
}
