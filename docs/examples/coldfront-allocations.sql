-- The allocations of ColdFront 1.1, for "acquired project import --allocations".
-- If your awards are in another attribute than Core Usage (Hours), change the last join.
WITH attributes AS (
  SELECT a.project_id, v.allocation_id, t.name, v.value, u.value AS used
  FROM allocation_allocationattribute v
  JOIN allocation_allocation a ON a.id = v.allocation_id
  JOIN allocation_allocationattributetype t ON t.id = v.allocation_attribute_type_id
  LEFT JOIN allocation_allocationattributeusage u ON u.allocation_attribute_id = v.id
)
SELECT
  COALESCE(
    (SELECT MIN(LOWER(value)) FROM attributes WHERE name = 'slurm_account_name' AND allocation_id = a.id),
    (SELECT MIN(LOWER(value)) FROM attributes WHERE name = 'slurm_account_name' AND project_id = a.project_id),
    REPLACE('coldfront-N', 'N', CAST(a.project_id AS CHAR(10)))
  ) AS project,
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
  s.name AS status,
  hours.value AS amount,
  hours.used,
  a.start_date,
  a.end_date,
  REPLACE('ColdFront allocation N', 'N', CAST(a.id AS CHAR(10))) AS description
FROM allocation_allocation a
JOIN allocation_allocationstatuschoice s ON s.id = a.status_id
LEFT JOIN attributes hours ON hours.allocation_id = a.id AND hours.name = 'Core Usage (Hours)'
ORDER BY a.id;
