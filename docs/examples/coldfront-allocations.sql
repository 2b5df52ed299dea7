-- The allocations of ColdFront 1.1, for "acquired project import --allocations".
-- The three queries share their WITH clause. If your awards are not in Core Usage (Hours), change that name in each.
WITH slurm_clusters AS (
  SELECT v.resource_id, v.value AS name
  FROM resource_resourceattribute v
  JOIN resource_resourceattributetype t ON t.id = v.resource_attribute_type_id
  WHERE t.name = 'slurm_cluster'
), on_cluster AS (
  -- The allocations for a Slurm cluster or its partitions. If no resource names a Slurm cluster, the type decides.
  SELECT DISTINCT ar.allocation_id, LOWER(REPLACE(COALESCE(own.name, above.name, parent.name, r.name), ' ', '-')) AS name
  FROM allocation_allocation_resources ar
  JOIN resource_resource r ON r.id = ar.resource_id
  JOIN resource_resourcetype t ON t.id = r.resource_type_id
  LEFT JOIN resource_resource parent ON parent.id = r.parent_resource_id
  LEFT JOIN slurm_clusters own ON own.resource_id = r.id
  LEFT JOIN slurm_clusters above ON above.resource_id = parent.id
  WHERE own.name IS NOT NULL
    OR t.name IN ('Cluster', 'Cluster Partition')
    AND (above.name IS NOT NULL OR NOT EXISTS (SELECT 1 FROM slurm_clusters))
), accounts AS (
  SELECT v.allocation_id, MIN(LOWER(v.value)) AS name
  FROM allocation_allocationattribute v
  JOIN allocation_allocationattributetype t ON t.id = v.allocation_attribute_type_id
  WHERE t.name = 'slurm_account_name' AND v.value <> ''
  GROUP BY v.allocation_id
), hours AS (
  SELECT v.id, v.allocation_id, v.value
  FROM allocation_allocationattribute v
  JOIN allocation_allocationattributetype t ON t.id = v.allocation_attribute_type_id
  WHERE t.name = 'Core Usage (Hours)'
), allocations AS (
  SELECT
    a.id,
    a.project_id,
    -- Storage, a cloud and the like have users of their own, so each such allocation becomes a project.
    -- Without an account of its own, an allocation for a cluster takes its project's first one.
    CASE
      WHEN a.id NOT IN (SELECT allocation_id FROM on_cluster)
      THEN REPLACE(REPLACE('coldfront-N-M', 'N', CAST(a.project_id AS CHAR(10))), 'M', CAST(a.id AS CHAR(10)))
      ELSE COALESCE(accounts.name, MIN(accounts.name) OVER (PARTITION BY a.project_id), REPLACE('coldfront-N', 'N', CAST(a.project_id AS CHAR(10))))
    END AS project,
    accounts.name AS account,
    a.id IN (SELECT allocation_id FROM on_cluster) AS is_on_cluster,
    s.name AS status,
    s.name IN ('Active', 'Renewal Requested') AS is_active,
    s.name IN ('Active', 'Renewal Requested', 'Approved', 'Paid') AS is_awarded
  FROM allocation_allocation a
  JOIN allocation_allocationstatuschoice s ON s.id = a.status_id
  LEFT JOIN accounts ON accounts.allocation_id = a.id
), active_users AS (
  SELECT au.allocation_id, au.user_id
  FROM allocation_allocationuser au
  JOIN allocation_allocationuserstatuschoice s ON s.id = au.status_id
  JOIN allocations a ON a.id = au.allocation_id
  WHERE s.name = 'Active' AND a.is_active
)
SELECT
  named.project,
  -- An allocation can list several resources, and is granted once. A partition counts as its cluster.
  COALESCE((
    SELECT LOWER(REPLACE(COALESCE(parent.name, r.name), ' ', '-'))
    FROM allocation_allocation_resources ar
    JOIN resource_resource r ON r.id = ar.resource_id
    LEFT JOIN resource_resource parent ON parent.id = r.parent_resource_id
    WHERE ar.allocation_id = a.id
    ORDER BY r.is_allocatable DESC, r.name
    LIMIT 1
  ), '') AS resource,
  named.status,
  hours.value AS amount,
  u.value AS used,
  a.start_date,
  a.end_date,
  REPLACE('ColdFront allocation N', 'N', CAST(a.id AS CHAR(10))) AS description,
  -- Only MariaDB and MySQL run the part between the asterisks. Their CURRENT_TIMESTAMP is local, and names no zone.
  COALESCE(/*! UTC_TIMESTAMP(), */ CURRENT_TIMESTAMP, NULL) AS exported
FROM allocation_allocation a
JOIN allocations named ON named.id = a.id
LEFT JOIN hours ON hours.allocation_id = a.id
LEFT JOIN allocation_allocationattributeusage u ON u.allocation_attribute_id = hours.id
ORDER BY a.id;
