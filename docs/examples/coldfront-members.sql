-- The members of ColdFront 1.1, for "acquired project import --members".
-- As in ColdFront's Slurm plugin, only the active users of active allocations have access.
-- The three queries share their WITH clause. If your awards are not in Core Usage (Hours), change that name in each.
WITH slurm_clusters AS (
  SELECT v.resource_id
  FROM resource_resourceattribute v
  JOIN resource_resourceattributetype t ON t.id = v.resource_attribute_type_id
  WHERE t.name = 'slurm_cluster'
), on_cluster AS (
  -- The allocations for a Slurm cluster or its partitions. If no resource names a Slurm cluster, the type decides.
  SELECT DISTINCT ar.allocation_id
  FROM allocation_allocation_resources ar
  JOIN resource_resource r ON r.id = ar.resource_id
  JOIN resource_resourcetype t ON t.id = r.resource_type_id
  WHERE r.id IN (SELECT resource_id FROM slurm_clusters)
    OR t.name IN ('Cluster', 'Cluster Partition')
    AND (r.parent_resource_id IN (SELECT resource_id FROM slurm_clusters) OR NOT EXISTS (SELECT 1 FROM slurm_clusters))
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
    -- Without an account of its own, an allocation for a cluster takes its project's first one.
    COALESCE(
      accounts.name,
      CASE WHEN on_cluster.allocation_id IS NOT NULL THEN MIN(accounts.name) OVER (PARTITION BY a.project_id) END,
      REPLACE('coldfront-N', 'N', CAST(a.project_id AS CHAR(10)))
    ) AS project,
    accounts.name IS NOT NULL AS has_account,
    on_cluster.allocation_id IS NOT NULL OR a.id IN (SELECT allocation_id FROM hours) AS is_compute,
    s.name AS status,
    s.name IN ('Active', 'Renewal Requested') AS is_active
  FROM allocation_allocation a
  JOIN allocation_allocationstatuschoice s ON s.id = a.status_id
  LEFT JOIN accounts ON accounts.allocation_id = a.id
  LEFT JOIN on_cluster ON on_cluster.allocation_id = a.id
)
SELECT
  listed.project,
  u.username,
  CASE WHEN s.name = 'Active' THEN r.name ELSE 'User' END AS role,
  CASE
    WHEN ps.name = 'Archived' THEN ps.name -- a newer project may have the same account
    WHEN NOT u.is_active THEN 'Inactive'
    WHEN listed.has_access = 1 THEN 'Active'
    ELSE 'No active allocation'
  END AS status
FROM (
  SELECT a.project_id, a.project, c.user_id, MAX(CASE WHEN a.is_compute AND a.is_active THEN c.is_user ELSE 0 END) AS has_access
  FROM allocations a
  JOIN (
    SELECT au.allocation_id, au.user_id, 1 AS is_user
    FROM allocation_allocationuser au
    JOIN allocation_allocationuserstatuschoice s ON s.id = au.status_id
    WHERE s.name = 'Active'
    UNION ALL
    -- The project's other users are listed too, so that the preview shows who is left out.
    SELECT a.id, m.user_id, 0
    FROM allocation_allocation a
    JOIN project_projectuser m ON m.project_id = a.project_id
  ) c ON c.allocation_id = a.id
  WHERE a.is_compute OR a.has_account
  GROUP BY a.project_id, a.project, c.user_id
) listed
JOIN project_project p ON p.id = listed.project_id
JOIN project_projectstatuschoice ps ON ps.id = p.status_id
JOIN auth_user u ON u.id = listed.user_id
LEFT JOIN project_projectuser m ON m.project_id = p.id AND m.user_id = u.id
LEFT JOIN project_projectuserrolechoice r ON r.id = m.role_id
LEFT JOIN project_projectuserstatuschoice s ON s.id = m.status_id
ORDER BY p.id, listed.project, u.username;
