<?xml version="1.0"?>
<!-- The robot of the last step of the tutorial: a trunk on two legs of three joints, 14 kg. -->
<robot name="small">
  <link name="trunk">
    <inertial>
      <origin xyz="0 0 0.17"/>
      <mass value="8"/>
      <inertia ixx="0.11" iyy="0.1" izz="0.04" ixy="0" ixz="0" iyz="0"/>
    </inertial>
  </link>

  <joint name="left_hip" type="revolute">
    <parent link="trunk"/>
    <child link="left_thigh"/>
    <origin xyz="0 0.08 0"/>
    <axis xyz="0 1 0"/>
    <limit lower="-1.5" upper="1.5" effort="30" velocity="10"/>
  </joint>
  <link name="left_thigh">
    <inertial>
      <origin xyz="0 0 -0.11"/>
      <mass value="1.5"/>
      <inertia ixx="0.009" iyy="0.009" izz="0.002" ixy="0" ixz="0" iyz="0"/>
    </inertial>
  </link>
  <joint name="left_knee" type="revolute">
    <parent link="left_thigh"/>
    <child link="left_shank"/>
    <origin xyz="0 0 -0.25"/>
    <axis xyz="0 1 0"/>
    <limit lower="-0.3" upper="2" effort="30" velocity="10"/>
  </joint>
  <link name="left_shank">
    <inertial>
      <origin xyz="0 0 -0.12"/>
      <mass value="1"/>
      <inertia ixx="0.006" iyy="0.006" izz="0.001" ixy="0" ixz="0" iyz="0"/>
    </inertial>
  </link>
  <joint name="left_ankle" type="revolute">
    <parent link="left_shank"/>
    <child link="left_foot"/>
    <origin xyz="0 0 -0.25"/>
    <axis xyz="0 1 0"/>
    <limit lower="-0.8" upper="0.8" effort="30" velocity="10"/>
  </joint>
  <link name="left_foot">
    <inertial>
      <origin xyz="0.03 0 -0.03"/>
      <mass value="0.5"/>
      <inertia ixx="0.0004" iyy="0.0024" izz="0.0026" ixy="0" ixz="0" iyz="0"/>
    </inertial>
    <collision>
      <origin xyz="0.03 0 -0.03"/>
      <geometry><box size="0.24 0.08 0.02"/></geometry>
    </collision>
  </link>

  <joint name="right_hip" type="revolute">
    <parent link="trunk"/>
    <child link="right_thigh"/>
    <origin xyz="0 -0.08 0"/>
    <axis xyz="0 1 0"/>
    <limit lower="-1.5" upper="1.5" effort="30" velocity="10"/>
  </joint>
  <link name="right_thigh">
    <inertial>
      <origin xyz="0 0 -0.11"/>
      <mass value="1.5"/>
      <inertia ixx="0.009" iyy="0.009" izz="0.002" ixy="0" ixz="0" iyz="0"/>
    </inertial>
  </link>
  <joint name="right_knee" type="revolute">
    <parent link="right_thigh"/>
    <child link="right_shank"/>
    <origin xyz="0 0 -0.25"/>
    <axis xyz="0 1 0"/>
    <limit lower="-0.3" upper="2" effort="30" velocity="10"/>
  </joint>
  <link name="right_shank">
    <inertial>
      <origin xyz="0 0 -0.12"/>
      <mass value="1"/>
      <inertia ixx="0.006" iyy="0.006" izz="0.001" ixy="0" ixz="0" iyz="0"/>
    </inertial>
  </link>
  <joint name="right_ankle" type="revolute">
    <parent link="right_shank"/>
    <child link="right_foot"/>
    <origin xyz="0 0 -0.25"/>
    <axis xyz="0 1 0"/>
    <limit lower="-0.8" upper="0.8" effort="30" velocity="10"/>
  </joint>
  <link name="right_foot">
    <inertial>
      <origin xyz="0.03 0 -0.03"/>
      <mass value="0.5"/>
      <inertia ixx="0.0004" iyy="0.0024" izz="0.0026" ixy="0" ixz="0" iyz="0"/>
    </inertial>
    <collision>
      <origin xyz="0.03 0 -0.03"/>
      <geometry><box size="0.24 0.08 0.02"/></geometry>
    </collision>
  </link>
</robot>
