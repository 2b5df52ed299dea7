package imported

import (
	"context"
	"maps"
	"slices"
	"strings"

	"acquired/client"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// This file stores per-cluster lists in the annotations of a project. They are settings for the Slurm connector, which
// mirrors projects and their members to a Slurm cluster.

const (
	// NoJobsTag lists the members whom the cluster leaves out of the connector's roster.
	NoJobsTag = "slurm-no-jobs"
	// OnlyTag lists the members whom the connectors of all other clusters do not add.
	OnlyTag = "slurm-only"
	// LastDayTag has the last day on which a project may submit jobs.
	LastDayTag = "slurm-last-day"
	// AssociationsTag lists the Slurm associations that "slurm import" has imported. Their ids hold no names.
	AssociationsTag = "slurm-imported"
	// All stands for every cluster, or every item.
	All = "*"
)

// Lists has a sorted list for each Slurm cluster. A project stores it in annotations of the form "CLUSTER ITEM...".
type Lists map[string][]string

// ParseLists reads the annotations with a tag.
func ParseLists(annotations []*pb.Annotation, tag string) Lists {
	lists := Lists{}
	for _, a := range annotations {
		if words := strings.Fields(a.GetText()); a.Tag == tag && len(words) > 0 {
			lists.Add(words[0], words[1:]...)
		}
	}
	return lists
}

// Add adds the items that a cluster's list lacks.
func (l Lists) Add(cluster string, items ...string) {
	cluster = strings.ToLower(cluster)
	for _, item := range items {
		if position, found := slices.BinarySearch(l[cluster], item); !found {
			l[cluster] = slices.Insert(l[cluster], position, item)
		}
	}
}

// Has reports whether an item is listed for a cluster, by name or as All.
func (l Lists) Has(cluster, item string) bool {
	for _, list := range [][]string{l[strings.ToLower(cluster)], l[All]} {
		if slices.Contains(list, item) || slices.Contains(list, All) {
			return true
		}
	}
	return false
}

// ClustersNaming returns the clusters whose lists have an item by name, in order.
func (l Lists) ClustersNaming(item string) []string {
	clusters := slices.Sorted(maps.Keys(l))
	return slices.DeleteFunc(clusters, func(cluster string) bool { return !slices.Contains(l[cluster], item) })
}

// Equal reports whether both have the same items.
func (l Lists) Equal(other Lists) bool { return maps.EqualFunc(l, other, slices.Equal) }

// Store replaces a project's annotations with a tag, in one command. It does not rewrite unchanged annotations, because
// removing an annotation can require more permissions than adding one.
func (l Lists) Store(ctx context.Context, c *client.Client, project, tag string) error {
	node, err := c.Acl.Describe(ctx, &pb.DescribeRequest{Path: project})
	if err != nil || l.Equal(ParseLists(node.Annotations, tag)) {
		return err
	}
	var changes []*pb.Change
	missing := l.texts()
	for _, a := range node.Annotations {
		if i := slices.Index(missing, a.GetText()); a.Tag == tag && i >= 0 {
			missing = slices.Delete(missing, i, i+1)
		} else if a.Tag == tag {
			changes = append(changes, &pb.Change{Change: &pb.Change_Unannotate{Unannotate: &pb.Unannotate{Path: project, Tag: tag, Unique: a.Unique}}})
		}
	}
	for _, text := range missing {
		annotation := &pb.Annotation{Tag: tag, Content: &pb.Annotation_Text{Text: text}}
		changes = append(changes, &pb.Change{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{Path: project, Annotation: annotation}}})
	}
	_, err = c.Acl.Change(ctx, &pb.ChangeRequest{Changes: changes})
	return err
}

// texts returns the texts of the annotations. A list that exceeds the size of one annotation is split.
func (l Lists) texts() (texts []string) {
	for _, cluster := range slices.Sorted(maps.Keys(l)) {
		text := cluster
		for _, item := range l[cluster] {
			// All stands alone, so that adding names does not replace its annotation.
			if len(text)+1+len(item) > tree.MaxText || text == cluster+" "+All {
				texts = append(texts, text)
				text = cluster
			}
			text += " " + item
		}
		texts = append(texts, text)
	}
	return texts
}
